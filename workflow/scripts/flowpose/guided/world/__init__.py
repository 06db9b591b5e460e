"""Converting a pose from the axes of a possibly rotating camera to a fixed world frame.

The modules, in the order in which the guided method uses them:

1. `camera_motion` estimates the camera's rotation, and if possible its focal length, from the
   optical flow of the background. This happens before the pose is refined.
2. `ground` estimates the direction of gravity, the height of the ground and the person's main
   heading from the refined pose. Together they define the world frame.
"""

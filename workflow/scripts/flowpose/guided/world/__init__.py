"""Convert a 3D pose from the axes of a possibly rotating camera to fixed world coordinates.

The modules, in the order of their use:

1. `camera_motion` estimates the camera's rotation, and if possible its focal length, from the
   optical flow of the background. This happens before the pose is refined.
2. `contacts` decides when the feet rest, once before the refinement and once after it.
3. `ground` uses the refined pose to estimate the direction of gravity, the height of the ground and
   the person's main heading. These three define the world coordinates.
4. `planting` holds the resting feet in place.
"""

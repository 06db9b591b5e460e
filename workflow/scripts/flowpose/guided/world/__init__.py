"""Convert a 3D pose from the axes of a possibly rotating camera to fixed world coordinates.

The modules, in the order of their use:

1. `camera_motion` estimates the camera's rotation, and if possible its focal length, from the
   optical flow of the background. This happens before the pose is refined.
2. `contacts` decides when the feet of the refined pose rest.
3. `vertical` estimates the direction of gravity.
4. `ground` adds the height of the floor and the person's main heading, which completes the world
   coordinates. It also keeps the person's distance where the estimate has fallen apart.
5. `planting` holds the resting feet in place.

Three principles take the place of rules for single postures:

* A contact is a stay, not a low speed.
* The picture outranks the rule: a contact or a floor that contradicts the keypoints gives way.
* The floor is the lowest level that the person reaches.
"""

"""The motion of the camera, the direction of gravity, and the ground."""

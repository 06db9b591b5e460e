"""The motion and the focal length of the camera, from the background and from the feet."""

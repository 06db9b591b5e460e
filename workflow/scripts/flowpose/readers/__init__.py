"""Reading estimated poses and keypoints. A missing or wrong file raises an InputError."""

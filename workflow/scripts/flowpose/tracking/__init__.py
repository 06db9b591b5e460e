"""Finding the people in a video with MediaPipe Pose, and telling who is who."""

"""The errors of the pose and the flow in one sequence."""

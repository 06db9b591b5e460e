"""Joint angles, the ground plane, gait and repetitions."""

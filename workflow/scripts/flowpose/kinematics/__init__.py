"""Joint angles, the ground, steps and repetitions."""

"""What users get of a pose: its angles, which joints are visible, and their own skeleton."""

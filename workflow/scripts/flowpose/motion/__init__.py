"""What a person does: ranges of motion, repetitions and steps."""

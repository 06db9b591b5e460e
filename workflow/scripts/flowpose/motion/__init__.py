"""An application: steps, repetitions and ranges of motion, with their page (docs/motion.md)."""

"""The method as its authors' code computes it, including its errors (docs/paper.md)."""

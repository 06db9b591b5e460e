"""The scores of all methods and sequences as CSV, Markdown and LaTeX, with their statistics."""

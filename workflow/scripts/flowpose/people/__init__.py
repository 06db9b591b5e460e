"""The way of a person: from a source, through the join, to the result (CONTRIBUTING.md)."""

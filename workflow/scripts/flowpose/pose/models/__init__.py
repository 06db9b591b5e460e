"""The pose models of users: how they are built, what they get, and what they must yield."""

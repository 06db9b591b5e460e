"""The pose models of users: what they get, and what they must yield."""

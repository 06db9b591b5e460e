"""The initial estimate of a pose, from any tool or model."""

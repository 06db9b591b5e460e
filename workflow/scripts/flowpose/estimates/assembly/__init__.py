"""Making the initial estimate from the results of any tool, and checking them against the video."""

"""Making the first estimate from the results of any tool, and checking them against the video."""

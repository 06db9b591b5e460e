"""The 3D pose of one person: from the estimates of any tool to the refined pose and its angles."""

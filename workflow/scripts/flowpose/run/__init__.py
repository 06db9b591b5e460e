"""What the command does: it writes the results of videos into folders, and keeps them true."""

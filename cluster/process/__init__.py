"""What a server process needs beside the client: health, metrics and background work."""

"""The error sweep: replays short scenes while each kind of API request fails for a moment."""

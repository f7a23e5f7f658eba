"""Names, timestamps, durations and text for display. Nothing here knows the API."""

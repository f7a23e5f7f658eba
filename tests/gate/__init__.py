"""Node drains behind the gate, with real API servers, real kubectl and Usher's real processes."""

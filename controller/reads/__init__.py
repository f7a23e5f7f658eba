"""The reads that several add-ons make through their context."""

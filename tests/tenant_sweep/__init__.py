"""The tenant sweep: whatever one tenant stores, Usher keeps working for the others."""

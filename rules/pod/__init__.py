"""Rules for the responders of pods and pod templates."""

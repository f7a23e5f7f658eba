"""Predict a whole drain, whose pods affect each other. ``forecast.py`` has the steps. No I/O."""

"""The drain forecast of ``usher check``. docs/architecture.md lists its steps.

``forecast.py`` combines the other modules' predictions, and ``catalog.py`` lists the findings.
"""

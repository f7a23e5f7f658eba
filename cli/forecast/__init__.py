"""The drain forecast, which ``usher check`` reports and ``usher drain`` consults.

docs/architecture.md lists its layers. Imports point one way, and only ``reading/`` does I/O.
"""

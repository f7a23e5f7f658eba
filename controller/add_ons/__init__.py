"""The controller's features beyond the eviction API. ``controller/settings.py`` starts them."""

"""Holds: their record, their phases and clocks, and how long policies hold a pod."""

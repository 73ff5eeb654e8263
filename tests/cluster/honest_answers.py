"""A node answers only what it may, and reports what it no longer does."""

SCENARIOS = []

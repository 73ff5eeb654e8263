"""Machines with several network cards, or with cards that change their names."""

SCENARIOS = []

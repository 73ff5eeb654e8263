"""Data disks that are mounted after the node has started."""

SCENARIOS = []

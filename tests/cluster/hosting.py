"""What distributions and their tools expect of a node."""

SCENARIOS = []

"""Large commands neither exhaust the memory nor stop a member."""

SCENARIOS = []

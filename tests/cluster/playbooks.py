"""Commands that automation repeats, or runs in quick succession."""

SCENARIOS = []

"""Two histories of one cluster never both acknowledge writes."""

SCENARIOS = []

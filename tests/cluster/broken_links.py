"""Links that break between two members, while both machines run."""

SCENARIOS = []

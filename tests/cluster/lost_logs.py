"""Other programs truncate or delete the files of the log."""

SCENARIOS = []

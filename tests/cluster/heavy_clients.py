"""Waiting, stalled and numerous clients harm no other client."""

SCENARIOS = []

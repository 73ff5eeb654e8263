"""Nodes that join, return or copy a store get back into the cluster."""

SCENARIOS = []

"""Ports, processes and clients for all Python suites. The script of a suite adds tests/support to sys.path."""


class Failed(Exception):
    """A test or a measurement has failed; the message says why."""

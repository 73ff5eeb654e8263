"""The option --part K/N, with which several runs share a long list of scenarios."""
import argparse
import re


def parse_part(text):
    """Returns the slice of every Nth element, beginning with the Kth."""
    found = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f"must be K/N with K from 1 to N, such as 2/3, not {text!r}")
    return slice(int(found[1]) - 1, None, int(found[2]))

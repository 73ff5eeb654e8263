"""Finds the texts of the warnings that the status can print, in the source of the server.

A warning is put together from string literals and variable parts, and an operator searches for the literals. So the result is each
literal of at least three words in the functions that word warnings.
"""
import re
from collections.abc import Iterator

from references import LITERALS, joined
from regent_test import ROOT, Failed

# Functions with "Warning" in their names word warnings (server/admin/status_document.h). So do these:
OTHER_FUNCTIONS = {"AlarmTexts", "ExplainAlarm", "Headline", "WhyBackupsEnded"}
NOT_IN_THE_STATUS = {"RecoveryWarning", "RecoveryWarnings", "ArchiveRecoveryWarning"}  # regent recover prints them
MOVE_FINDINGS = "server/features/move/source_evaluation.cc"  # a call of Add with a weight that warns


def sources() -> dict[str, str]:
    paths = [*ROOT.glob("server/admin/*.cc"), *ROOT.glob("server/features/*/*.cc")]
    return {str(path.relative_to(ROOT)): re.sub(r"^ *//.*$", "", path.read_text(), flags=re.M) for path in sorted(paths)}


def wording_code(path: str, source: str) -> Iterator[str]:
    for function in re.finditer(r"^\w[^\n(;]*?(\w+)\([^;{]*{\n.*?^}", source, re.M | re.S):
        name, body = function[1], function[0]
        if ("Warning" in name and name not in NOT_IN_THE_STATUS) or name in OTHER_FUNCTIONS:
            yield body
        elif body.startswith("StatusSection") and ".warnings.push_back" in body:
            if not re.search(r"\wWarnings?\(", body):
                raise Failed(f'{path}: {name} adds a warning, but calls no function with "Warning" in its name')
            yield from re.findall(r"\.warnings\.push_back.*?;\n", body, re.S)
    if path == MOVE_FINDINGS:
        calls = re.findall(r"\bAdd\([^,]*,(.*?\))(?:;|\s+\.keys)", source, re.S)
        yield from (call for call in calls if not call.lstrip().startswith("Weight::kNote"))


def warning_texts(files: dict[str, str]) -> set[str]:
    literals = (joined(one) for path, source in files.items() for code in wording_code(path, source) for one in re.findall(LITERALS, code))
    pieces = (piece.strip(" .,:;()") for literal in literals for piece in literal.split("\\n"))
    return {piece for piece in pieces if len(piece.split()) >= 3}

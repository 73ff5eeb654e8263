#!/usr/bin/env python3
"""The rules of this code base that a machine can check: layers, lengths, banned words, registered tests, format.

    tests/tidy/tidy.py [ROOT]      prints each violation as path:line: rule: what; the last line counts

Before it judges the tree it judges itself: every rule has a planted violation that it must find.
"""
import collections
import concurrent.futures
import functools
import graphlib
import os
import re
import shutil
import subprocess
import sys

# The member functions of a class count together, in whichever files they are defined. So a second file does not help: split the class by job.
CLASS_LINES_MAX = 500
# The lines of a file outside such functions. In tests/, all lines of a file count.
FILE_LINES_MAX = 500
FUNCTION_LINES_MAX = 70

# Classes that are older than the limit, with their sizes. They may shrink, but not grow.
CLASS_CEILINGS = {"regent::server::H2Connection": 699, "regent::server::WatchHub": 550}

# The code has the format of this clang-format, which is Debian 12's. Another one formats some lines differently: with it a file counts only
# when this share of its lines would change.
FORMATTER = 14
OTHER_FORMATTER_SHARE = 0.2

# The layers from the bottom up, each with its folders. A file may include only its own folder and the folders before it.
LAYERS = {
    "raft": "",
    "api/contract": "",
    "storage": "disk log engine mvcc cluster state backup etcd_file archive follow",
    "api/service": "",
    "server/base": "planted runtime net config bucket kubernetes linking",
    "server/transport": "messages peer http grpc json front auth forward",
    "server/core": "watch replica membership kv",
    "server/healing": "placement health history repair controller witness",
    "server/admin": "",
    "server/startup": "restore start",
    "server/features": "archive undo move usage backup kubernetes fleet",
    "server/cli": "",
    "server/app": "",
}
FOLDERS = [f"{layer}/{name}".rstrip("/") for layer, names in LAYERS.items() for name in names.split(" ")]
# These folders are stricter: besides themselves, they may include only what is listed.
ONLY = {
    "api/contract": [],
    "api/service": ["api/contract"],
    "server/base/runtime": [],
    "server/healing/placement": ["raft", "server/base/planted", "server/transport/messages"],  # pure functions
}
# No feature includes another one, except as listed here.
FEATURE_USES = {"server/features/undo": ["server/features/archive"]}

# Word → where it may stand. Time, scheduling and chance enter at their seams alone.
SIMULATED, REAL_TIME = r"server/(transport/forward|features/move|features/undo|healing/witness|app)/(?!grpc_|process/)", r"\b(SteadyNow|ThreadLoop|std::j?thread)\b"
BANNED = {
    r"system_clock": ["server/base/runtime/", "tests/"],
    r"steady_clock::now": ["server/base/runtime/", "tests/"],
    r"\bsleep_for\b|\bsleep_until\b|\busleep\b|\bnanosleep\b": ["tests/"],
    r"random_device": ["server/app/process/server.cc", "tests/"],
    r"\bstd::atomic_(load|store|exchange)\b": [],  # of a shared_ptr it is deprecated: storage/mvcc/published.h
    r"\brocksdb/": ["storage/engine/rocks_", "tests/support/rocks_disk.cc"],
    r"<boost/locale/": ["server/base/config/saved_text.cc"],
    r"<boost/(?!locale/)": ["server/transport/http/web_socket.cc", "server/base/bucket/response_parser.cc"],
    r"\bgrpcpp/": ["server/transport/forward/grpc_", "tests/"],
    # A process ends in main.cc, or on the fatal path. A running node leaves messages for the next one only through ending.cc.
    r"\b(_?exit|_Exit|quick_exit|execv\w*|raise)\(": ["server/main.cc", "server/app/process/fatal.cc", "storage/engine/rocks_engine.cc",
                                                     "server/cli/child_process.cc", "tests/"],
    r"\bEndProcess\(": ["server/app/process/fatal.", "server/app/process/server.cc"],
    r"\b(WriteDamageRecord|WriteReturnRequest|RequestRecovery|RecordRemoval)\(": [
        "server/startup/start/ending.cc", "server/startup/start/join_steps.cc", "server/startup/start/repair", "server/startup/start/returning.",
        "server/startup/start/recovery_steps.cc", "server/startup/start/stranded_recovery.cc", "storage/disk/data_folder.", "tests/"],
    r"\bthrow\b": ["tests/"],
    r"^ *[\w.>-]+ = std::string\(\);": ["tests/"],  # keeps the memory: api/contract/free_memory.h
    r"\bTODO\b|\bFIXME\b|\bXXX\b": [],
}

ARCHITECTURE = "docs/architecture.md"
PUT_FILES_MAX = 15  # that a reader has to open to follow a put

SLOT_MINUTES_MAX = 43
NUMBERS_CHECKED_FROM = 16  # of .ci/slot
# Every `tests/run` has tidy. static and spare together run all of conformance, and a benchmark needs an idle machine.
SUITES_WITHOUT_SLOT = ("tidy", "manual", "conformance", "kubernetes", "bench")
LINT_EXEMPT = "tests/tidy/lint_exempt.txt"
CATALOG = "tests/schedule/catalog.py"

CODE = (".h", ".cc")
GROUPS = ("raft", "api", "storage", "server", "tests")
SELF = "tests/tidy/tidy.py"


class Tree:
    """The files of the project; a planted violation adds one that does not exist."""

    def __init__(self, root):
        self.root = root
        listed = subprocess.run(["git", "-C", root, "ls-files", "-co", "--exclude-standard"], capture_output=True,
                                text=True, check=True).stdout.split("\n")
        self.files = {path: None for path in listed if path and os.path.isfile(os.path.join(root, path))}

    def with_files(self, *paths_and_texts):
        other = object.__new__(Tree)
        other.root = self.root
        other.files = dict(zip(paths_and_texts[::2], paths_and_texts[1::2]))
        return other

    def read(self, path):
        if self.files[path] is None:
            with open(os.path.join(self.root, path), encoding="utf-8", errors="replace") as file:
                self.files[path] = file.read()
        return self.files[path]

    def code(self):
        return [path for path in self.files if path.endswith(CODE) and path.startswith(GROUPS)]


def folder_of(path):
    """The entry of FOLDERS that contains the path, or ""."""
    path = "server/app/main.cc" if path == "server/main.cc" else path
    return next((folder for folder in FOLDERS if path.startswith(folder + "/")), "")


def may_include(own, target):
    if own.startswith("server/features/") and target.startswith("server/features/"):
        return target in FEATURE_USES.get(own, [])
    return target in ONLY.get(own, FOLDERS[:FOLDERS.index(own)])


def check_cycles(tree):
    """Between the files that assemble the server. A header and its source file count as one."""
    uses = {}
    for path in tree.code():
        if os.path.dirname(path) in ("server", "server/app/process", "server/startup/start"):
            own = os.path.splitext(path)[0]
            uses.setdefault(own, set()).update(set(re.findall(r'^#include "([^"]+)\.h"', tree.read(path), re.M)) - {own})
    try:
        graphlib.TopologicalSorter(uses).prepare()
    except graphlib.CycleError as cycle:
        yield cycle.args[1][0], 1, "cycle", " includes ".join(reversed(cycle.args[1]))


def check_layers(tree):
    for path in tree.code():
        own = folder_of(path)
        if path.startswith("tests/"):
            continue
        if not own:
            yield path, 1, "layers", "the file is in no folder of LAYERS"
            continue
        for number, line in enumerate(tree.read(path).split("\n"), 1):
            match = re.match(r'#include "((?:%s)/[^"]+)"' % "|".join(GROUPS), line)
            if not match or match[1].endswith(".pb.h"):
                continue
            target = folder_of(match[1])
            if target != own and not (target and may_include(own, target)):
                yield path, number, "layers", f"{own} must not include {target or match[1]}"


NOT_CODE = re.compile(r"""//[^\n]*|/\*.*?\*/|^\#(?:\\\n|[^\n])*|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\])*"|(?<!\w)'(?:\\.|[^'\\])*'""", re.S | re.M)
PUNCTUATION = re.compile(r"[(){};]")
STATEMENT = re.compile(r"\s*(?:(?:public|protected|private):\s*)*")
NAMESPACE_HEAD = re.compile(r"namespace\s*([\w:]*)\s*$")
CLASS_HEAD = re.compile(r"(?:template\s*<.*>\s*)?(?:class|struct)\s+(?:\w+\([^()]*\)\s*|\[\[\w+\]\]\s*|[A-Z_]{4,}\s+)?([\w:]+)[^(=]*$", re.S)
MEMBER_HEAD = re.compile(r"((?:\w+(?:<[\w, ]*>)?::)+)(?:~?\w+|operator\b[^(]*)\(")
NOT_THE_END = re.compile(r"\s*[,;{]")  # follows the braces of an initializer


@functools.cache
def member_functions(text):
    """The member functions that a file defines, as pairs of their class and their number of lines. The class is a tuple of the enclosing
    names, with "" for an unnamed namespace."""
    code = NOT_CODE.sub(lambda match: "\n" * match.group(0).count("\n"), text)
    found, scopes = [], []  # a scope: its name, and whether it is a class
    start = depth = 0  # of the present declaration; of its open braces and parentheses
    for mark in PUNCTUATION.finditer(code):
        sign = mark.group(0)
        if depth == 0:
            start = STATEMENT.match(code, start).end()
            head = code[start:mark.start()]
            opened = sign == "{" and (NAMESPACE_HEAD.match(head) or CLASS_HEAD.match(head))
            if opened:
                scopes.append((opened.group(1), opened.re is CLASS_HEAD))
            if sign == "}" and scopes:
                scopes.pop()
            if opened or sign in ";}":
                start = mark.end()
                continue
        depth += (sign in "({") - (sign in ")}")
        if depth > 0 or sign != "}" or NOT_THE_END.match(code, mark.end()):
            continue
        definition, start = code[start:mark.end()], mark.end()
        qualified = MEMBER_HEAD.search(definition, 0, definition.find("(") + 1)
        names = [name for name, _ in scopes] + ([re.sub(r"<.*?>", "", qualified.group(1))[:-2]] if qualified else [])
        if qualified or (scopes and scopes[-1][1]):
            found.append((tuple(names), definition.count("\n") + 1))
    return found


def class_sizes(tree):
    """For each class: the file with the most of it, its name, and its lines in all files."""
    sizes = collections.defaultdict(collections.Counter)
    for path in tree.code():
        for names, lines in member_functions(tree.read(path)):
            sizes["::".join(filter(None, names)), path if "" in names else ""][path] += lines
    return [(files.most_common(1)[0][0], name, sum(files.values())) for (name, _), files in sizes.items()]


def check_class_length(tree):
    for path, name, lines in class_sizes(tree):
        if name not in CLASS_CEILINGS and lines > CLASS_LINES_MAX:
            yield path, 1, "length", f"the member functions of {name} have {lines} lines, more than {CLASS_LINES_MAX}"


def check_class_ceilings(tree):
    for path, name, lines in class_sizes(tree):
        if lines > CLASS_CEILINGS.get(name, lines):
            yield path, 1, "length", f"the member functions of {name} have {lines} lines, more than its ceiling of {CLASS_CEILINGS[name]}"


def check_file_length(tree):
    for path in tree.code():
        text, is_test = tree.read(path), path.startswith("tests/")
        lines = text.count("\n") - (0 if is_test else sum(size for _, size in member_functions(text)))
        if lines > FILE_LINES_MAX:
            where = "" if is_test else " outside member functions"
            yield path, 1, "length", f"the file has {lines} lines{where}, more than {FILE_LINES_MAX}"


FUNCTION_START = re.compile(r"^( {0,4})(?!namespace|class|struct|enum|union|extern|using|switch|if|for|while|else|do|return\b)[\w:<>~&*\[\]].*[)\w] \{$")


def check_function_length(tree):
    """A body opens with a line that ends in '{' and closes with '}' in the same column: the format guarantees it."""
    for path in tree.code():
        lines = tree.read(path).split("\n")
        for number, line in enumerate(lines):
            match = FUNCTION_START.match(line)
            if not match or "(" not in "".join(lines[max(0, number - 5):number + 1]):
                continue
            if re.match(r"\s*(class|struct|enum|namespace|union)\b", line):
                continue
            is_initializer = line.lstrip().startswith(": ")  # it is indented further than its constructor
            close = match.group(1)[4 if is_initializer else 0:] + "}"
            for end in range(number + 1, len(lines)):
                if lines[end].startswith(close):
                    if end - number > FUNCTION_LINES_MAX:
                        yield path, number + 1, "length", f"the function has {end - number} lines, more than {FUNCTION_LINES_MAX}"
                    break


def strip_comment(line):
    return re.sub(r"//.*|\"(\\.|[^\"\\])*\"", "", line) if "#include" not in line else line


def check_banned_words(tree):
    for path in tree.code():
        for number, line in enumerate(tree.read(path).split("\n"), 1):
            for word, places in BANNED.items():
                text = line if word.startswith(r"\bTODO") else strip_comment(line)
                if re.search(word, text) and not any(path.startswith(place) for place in places):
                    yield path, number, "banned", f"'{re.search(word, text).group(0)}' may stand only in {places or 'no file'}"
            if re.match(SIMULATED, path) and (found := re.search(REAL_TIME, strip_comment(line))):
                yield path, number, "banned", f"'{found.group(0)}' would keep the simulation from running this file: take a loop or a worker"


def check_pure_raft(tree):
    for path in tree.code():
        if not path.startswith("raft/"):
            continue
        for number, line in enumerate(tree.read(path).split("\n"), 1):
            if re.search(r"#include <(chrono|thread|mutex|atomic|fstream|iostream|glog|random|ctime)", line):
                yield path, number, "pure", f"raft is a function of its inputs: {line}"


def check_tests_registered(tree):
    lists = "".join(tree.read(path) for path in tree.files if path.endswith("CMakeLists.txt"))
    for path in tree.files:
        if not path.startswith("tests/") or not path.endswith("_test.cc"):
            continue
        # A fuzz target's replay comes with its regent_fuzz(<name>).
        replayed = re.match(r"tests/fuzz/(\w+)_replay_test\.cc$", path)
        if os.path.basename(path) not in lists and not (replayed and f"regent_fuzz({replayed.group(1)} " in lists):
            yield path, 1, "registered", "no CMakeLists.txt names this test"


def check_headers(tree):
    for path in tree.code():
        text = tree.read(path)
        if path.endswith(".h") and "#pragma once" not in text:
            yield path, 1, "header", "#pragma once is missing"
        if path.endswith(".h") and not text.startswith("//"):
            yield path, 1, "header", "a header begins with the comment that is its manual"


def check_standing_alone(tree):
    words = re.compile(r"/work/|\.\./shared|\bproxy\.golang\.org|deb\.debian\.org|pypi\.org|registry\.npmjs")
    for path in tree.files:
        if path == SELF or path.endswith((".sum", ".png", ".svg")):
            continue
        for number, line in enumerate(tree.read(path).split("\n"), 1):
            if words.search(line):
                yield path, number, "alone", f"the project stands alone: {words.search(line).group(0)}"


def anchors(text):
    """The anchors of a page's headings, as GitHub derives them."""
    headings = re.findall(r"^#+ (.*)$", re.sub(r"```.*?```", "", text, flags=re.S), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def check_links(tree):
    """Links between the pages and files of the project lead somewhere."""
    for path in tree.files:
        if not path.endswith(".md"):
            continue
        for number, line in enumerate(tree.read(path).split("\n"), 1):
            for link in re.findall(r"\]\(([^()\s]+)\)", line):
                name, _, anchor = link.partition("#")
                target = os.path.join(tree.root, os.path.dirname(path), name) if name else os.path.join(tree.root, path)
                if "://" in link or link.startswith("mailto:"):
                    continue
                if not os.path.exists(target):
                    yield path, number, "link", f"{link} does not exist"
                elif anchor and target.endswith(".md"):
                    with open(target, encoding="utf-8") as page:
                        if anchor not in anchors(page.read()):
                            yield path, number, "link", f"{link}: the page has no such heading"


def section(text, heading):
    """The text below the heading, and the number of its first line."""
    before, _, rest = text.partition(f"\n## {heading}\n")
    return re.split(r"^## ", rest, flags=re.M)[0], before.count("\n") + 3


def check_way_of_a_put(tree):
    if ARCHITECTURE not in tree.files:
        return
    text, line = section(tree.read(ARCHITECTURE), "How a put is processed")
    files = re.findall(r"^\| \[([^]]+)\]", text, re.M)
    if not 0 < len(files) <= PUT_FILES_MAX:
        yield ARCHITECTURE, line, "put", f"the way of a put has {len(files)} files, not 1 to {PUT_FILES_MAX}"


def check_folder_table(tree):
    """The table of folders has the order of LAYERS."""
    if ARCHITECTURE not in tree.files:
        return
    text, line = section(tree.read(ARCHITECTURE), "Folders")
    if re.findall(r"^\| `([^`]+)` \|", text, re.M) != FOLDERS:
        yield ARCHITECTURE, line, "folders", f"the table should have the rows {', '.join(FOLDERS)}"


def check_lint_exemptions(tree):
    """A moved file would otherwise lose its exemption, and a new file could inherit the exemption of a deleted one."""
    for number, path in enumerate(tree.read(LINT_EXEMPT).splitlines(), 1):
        if not path.startswith("#") and path not in tree.files:
            yield LINT_EXEMPT, number, "exempt", f"{path} does not exist: correct or remove the line"


def check_slots(tree):
    """Every suite has its turn, and no run of CI is too long."""
    if CATALOG not in tree.files:
        return
    suites = set(re.findall(r'^    "(\w+)": Suite\(', tree.read(CATALOG), re.M)) - set(SUITES_WITHOUT_SLOT)
    minutes = collections.Counter()
    for number, line in enumerate(tree.read("tests/slots").splitlines(), 1):
        if line.startswith("#"):
            continue
        row = re.fullmatch(r"(\d|every) +(\w+) +~?(\d+)", line)
        if not row or row[2] not in suites:
            yield "tests/slots", number, "slots", "expected a slot, a suite without another row, and minutes"
            continue
        suites.remove(row[2])
        minutes[row[1]] += int(row[3])
    slots = sorted(filter(str.isdigit, minutes))
    for number, slot in enumerate(slots):
        if int(slot) != number:
            yield "tests/slots", 1, "slots", f"the slots must count up from 0, but {slot} is in the place of {number}"
        if minutes[slot] + minutes["every"] > SLOT_MINUTES_MAX:
            yield "tests/slots", 1, "slots", f"slot {slot} takes more than {SLOT_MINUTES_MAX} minutes"
    for suite in sorted(suites):
        yield "tests/slots", 1, "slots", f"the suite {suite} is in no slot"


def check_slot_number(tree):
    """Each change of .ci/slot adds one, and so do all changes that are not handed in yet. So no slot misses its turn."""
    if ".ci/slot" not in tree.files:
        return

    def git(*words):
        return subprocess.run(["git", "-C", tree.root, *words], capture_output=True, text=True, check=False).stdout

    now = int(tree.read(".ci/slot"))
    committed = re.findall(r"^\+(\d+)$", git("log", "--first-parent", "--patch", "--format=", "--no-color", "--", ".ci/slot"), re.M)
    numbers = list(map(int, committed))
    steps = [(before, after) for after, before in zip(numbers, numbers[1:]) if before >= NUMBERS_CHECKED_FROM]
    steps += [(int(before), now) for before in committed[:1] + git("show", "@{upstream}:.ci/slot").split() if int(before) != now]
    for before, after in steps:
        if after != before + 1:
            yield ".ci/slot", 1, "slots", f"the number goes from {before} to {after}; it must rise by exactly one"


def check_format(tree):
    paths = [path for path in tree.code()]
    if not shutil.which("clang-format"):
        yield "clang-format", 1, "format", "is missing; deploy/install-dependencies installs it"
        return
    version = subprocess.run(["clang-format", "--version"], capture_output=True, text=True, check=True).stdout
    share_allowed = 0 if f"version {FORMATTER}." in version else OTHER_FORMATTER_SHARE

    def format_file(path):
        return subprocess.run(["clang-format", f"--assume-filename={os.path.join(tree.root, path)}"], input=tree.read(path),
                              capture_output=True, text=True, check=True).stdout

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = list(pool.map(format_file, paths))
    for path, formatted in zip(paths, results):
        text = tree.read(path)
        if formatted != text:
            before, after = text.split("\n"), formatted.split("\n")
            if share_allowed and len(set(after) - set(before)) <= share_allowed * len(set(after)):
                continue
            line = next((i for i, (a, b) in enumerate(zip(before, after), 1) if a != b), len(before))
            yield path, line, "format", "clang-format -i would change this file"


# Each rule must object to its planted files, or to each set of them in a list.
RULES = {
    check_layers: [(path, f'#include "{included}"\n') for path, included in (
        ("raft/planted.h", "storage/engine/keys.h"), ("server/core/kv/planted.h", "server/healing/health/member_health.h"),
        ("server/transport/peer/planted.h", "server/core/replica/replica.h"), ("server/base/net/planted.h", "server/base/config/url.h"),
        ("server/admin/planted.h", "server/features/archive/archiver.h"), ("server/features/move/planted.h", "server/features/archive/archiver.h"),
        ("server/healing/placement/planted.h", "server/core/replica/replica.h"), ("server/app/planted.h", "tests/support/memory_engine.h"),
        ("server/planted.cc", "raft/types.h"))],
    check_cycles: ("server/a.cc", '#include "server/b.h"\n', "server/b.h", '#include "server/a.h"\n'),
    # Only the two halves together are too long. One is defined in the class, the other outside.
    check_class_length: ("raft/planted.h", "namespace a {\nclass B {\n" + "  int F() { return 1; }\n" * (CLASS_LINES_MAX // 2) + "};\n}\n",
                         "raft/planted.cc", "namespace a {\n" + "B::B() : c_{'}'} {\n}\n" * (CLASS_LINES_MAX // 4 + 1) + "}\n"),
    check_class_ceilings: ("raft/planted.cc", "".join(f"void {name}::F() {{}}\n" * (size + 1) for name, size in CLASS_CEILINGS.items())),
    check_file_length: ("raft/planted.cc", "void F() {}\n" * (FILE_LINES_MAX + 1)),
    check_function_length: ("raft/planted.cc", "void F() {\n" + "  ++x;\n" * (FUNCTION_LINES_MAX + 1) + "}\n"),
    check_banned_words: [("storage/planted.cc", "auto now = std::chrono::system_clock::now();\n"), ("server/features/undo/planted.cc", "std::thread job;\n")],
    check_pure_raft: ("raft/planted.cc", "#include <mutex>\n"),
    check_tests_registered: ("tests/raft/planted_test.cc", "\n"),
    check_headers: ("raft/planted.h", "#pragma once\n"),
    check_standing_alone: ("docs/planted.md", "see ../shared/x\n"),
    check_links: ("docs/planted.md", "[x](architecture.md#no-such-heading)\n"),
    check_way_of_a_put: (ARCHITECTURE, "\n## How a put is processed\n" + "| [x](x) | y |\n" * (PUT_FILES_MAX + 1)),
    check_folder_table: (ARCHITECTURE, "\n## Folders\n" + "".join(f"| `{folder}` | x |\n" for folder in reversed(FOLDERS))),
    check_slots: [(CATALOG, '    "cluster": Suite(cluster),\n', "tests/slots", rows)
                  for rows in ("", f"0 cluster {SLOT_MINUTES_MAX + 1}\n", "1 cluster 1\n", "0 cluster 1\n1 cluster 1\n")],
    check_lint_exemptions: (LINT_EXEMPT, "raft/planted.cc\n"),
    check_slot_number: (".ci/slot", "999999\n"),
    check_format: ("raft/planted.cc", "int  x ;\n"),
}


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
    tree = Tree(os.path.abspath(root))
    passed = failed = 0
    for rule, planted in RULES.items():
        if not all(list(rule(tree.with_files(*files))) for files in (planted if isinstance(planted, list) else [planted])):
            print(f"{SELF}:1: canary: {rule.__name__} does not find its planted violation")
            failed += 1
        else:
            passed += 1
        violations = list(rule(tree))
        for where, line, name, what in violations:
            print(f"{where}:{line}: {name}: {what}")
        if violations:
            failed += 1
        else:
            passed += 1
    print(f"tidy: {len(tree.files)} files read, {len(tree.code())} of code")
    print(f"tidy: {passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

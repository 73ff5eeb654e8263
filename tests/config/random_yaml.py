"""Generates configuration files that use much of YAML, for compare.py."""

import json

TEXTS = ["a", "/etc/ca.pem", "a b", "a,b", "Zürich", "", " a ", "a#b", "a: b", "it's", "a\nb", "a\\b", "on", "5", "null", "<<"]
# Written without quotation marks. Their type is for etcd to decide.
BARE = [
    "y", "N", "yes", "No", "on", "OFF", "oN", "True", "tRUE", "~", "null", "Null", "nULL", "0", "-0", "+7", "-7", "017", "019",
    "0o17", "0x1F", "0X1f", "0b11", "-0b11", "0b-1", "1_000", "_1", "1_", "0x", "1e3", "1E+3", "1e-3", "1.0", "1.", ".5", ".5e1",
    ".5_0e1", "._5", "1.5", "-0.0", "1e18", "1.2345678901234567e18", "1e19", "1e21", "1e999", "0x1p4", "+inf", "-Infinity",
    "+nan", "1:30", "2026-01-02", "1.2.3", "5s", "4294967296", "9223372036854775808", "18446744073709551615",
    "18446744073709551616", "=", "<<", "[]", "{}", "[1]", "[a]", "", "!!str 5", "!!int '5'", "!!float 010", "!!bool 'yes'",
    "!!null ''", "!!int a", "! 5", "!own 5",
]  # fmt: skip
URLS = ["http://127.0.0.1:1", "https://127.0.0.1:2,http://localhost:1", "http://[::1]:1, http://127.0.0.1:1\n", "unix://a:1\n", ""]
SECURITY = {
    **dict.fromkeys(["cert-file", "key-file", "client-cert-file", "client-key-file", "trusted-ca-file"], "string"),
    **dict.fromkeys(["client-cert-auth", "auto-tls", "skip-client-san-verification"], "bool"),
    **dict.fromkeys(["allowed-cn", "allowed-hostname"], "[]string"),
}
# The keys that reflection does not find, and the ones whose values etcd restricts. A dict is a section, a list has the values.
KEYS = {
    "client-transport-security": SECURITY,
    "peer-transport-security": SECURITY,
    "socket-options": {"reuse-port": "bool", "reuse-address": "bool"},
    "discovery-config": {"endpoints": "[]string", "client": {"dial-timeout": "int", "keepalive-time": "int"}},
    **dict.fromkeys(["listen-peer-urls", "listen-client-urls", "listen-client-http-urls", "listen-metrics-urls"], URLS),
    **dict.fromkeys(["initial-advertise-peer-urls", "advertise-client-urls"], URLS),
    "cors": ["*", *URLS],
    "host-whitelist": ["*", "b,a", "a, b", ""],
    "heartbeat-interval": [50, 100],
    "election-timeout": [1000, 5000],
    "initial-cluster-state": ["new", "existing", ""],
    "auto-compaction-mode": ["periodic", "revision"],
    "discovery-srv": [""],
    "tls-min-version": ["TLS1.2", ""],
    "tls-max-version": ["TLS1.3", ""],
    "logger": ["zap"],
    "log-level": ["warn", "error"],
    "log-format": ["json", "console"],
    "log-outputs": [["stderr"], []],
    "enable-log-rotation": [False],
    "v2-deprecation": "string",
    "trusted-ca-file": "string",  # unknown at the top level
    "socket-options.reuse-port": "bool",
}
DAMAGE = [*" \t\n\r:-#'\"[]{},&*!|>?%@\\\x85\xa0\u2028\ufeff\x1b", ": ", "- ", "\n---\n", "\n...\n", "<<: ", ""]


class RandomYaml:
    """One file. `features` names what it uses."""

    def __init__(self, random, keys):
        self.random = random
        self.keys = keys
        self.features = set()
        self.anchors = {}  # name: the schema of its node

    def uses(self, feature, probability):
        used = self.random.random() < probability
        if used:
            self.features.add(feature)
        return used

    def file(self):
        text = self.random.choice(["", "", "---\n", "# comment\n", "%YAML 1.1\n---\n"]) + self.map(self.keys, 0, False) + "\n"
        if self.uses("several documents", 0.1):
            text += "---\nname: second\n"
        if self.uses("other line ends", 0.15):
            text = text.replace("\n", self.random.choice(["\r\n", "\r", "\x85"]))
        if self.uses("damage", 0.3):
            at = self.random.randrange(len(text))
            text = text[:at] + self.random.choice(DAMAGE) + text[at + self.random.randrange(2) :]
            if "?" in text or "\\/" in text:
                self.features.add("newer syntax")
        if self.uses("byte order mark", 0.15):
            return ("\ufeff" + text).encode(self.random.choice(["utf-8", "utf-16-le", "utf-16-be"]))
        return text.encode()

    def map(self, schema, depth, flow):
        flow = flow or self.uses("flow map", 0.2)
        names, entries = [], []
        for _ in range(self.random.randint(1, 4)):
            if depth < 3 and self.uses("merge key", 0.15):
                if self.uses("merged list", 0.3):
                    entries.append("<<: [" + ", ".join(self.node(schema, depth, True) for _ in range(2)) + "]")
                else:
                    entries.append("<<: " + self.node(schema, depth, flow))
                continue
            name = self.random.choice(list(schema))
            if schema is self.keys and self.random.random() < 0.3:
                name = self.random.choice(["client", "peer"]) + "-transport-security"
            if names and self.uses("repeated key", 0.25):
                name = self.random.choice(names)
            names.append(name)
            entries.append(self.key(name) + ": " + self.node(schema[name], depth, flow))
        return "{" + ", ".join(entries) + "}" if flow else "".join("\n" + "  " * depth + entry for entry in entries)

    def key(self, name):
        if name != "cors" and self.uses("other case", 0.25):
            name = self.random.choice([name.upper(), name.title(), name.replace("k", "\u212a").replace("s", "\u017f")])
        return json.dumps(name) if self.uses("quoted key", 0.1) else name

    def node(self, schema, depth, flow):
        fitting = [name for name, anchored in self.anchors.items() if anchored == schema]
        if fitting and self.uses("alias", 0.5):
            return "*" + self.random.choice(fitting)
        if self.uses("null", 0.04):
            return "~"
        if self.random.random() < 0.6:
            return self.value(schema, depth, flow)
        name = f"a{self.random.randrange(9)}"
        self.anchors.pop(name, None)
        text = self.value(schema, depth, flow)
        self.anchors.setdefault(name, schema)
        return f"&{name} {text}"

    def value(self, schema, depth, flow):
        if isinstance(schema, dict):
            return self.map(schema, depth + 1, flow)
        if isinstance(schema, list):
            return json.dumps(self.random.choice(schema))
        if self.uses("bare scalar", 0.05):
            return self.random.choice(BARE)
        if schema == "bool":
            return self.random.choice(["true", "false", "yes", "Off", "Y"])
        if schema == "string":
            return self.text(depth, flow)
        if schema == "[]string":
            items = [self.text(depth + 1, flow) for _ in range(self.random.randrange(3))]
            return "[" + ", ".join(items) + "]" if flow else "".join("\n" + "  " * depth + "- " + item for item in items)
        return self.random.choice(["{}", "{:#x}", "0{:o}", "{:_}", "{}.0", "{}e2"]).format(self.random.choice([0, 1, 77, 12345]))

    def text(self, depth, flow):
        text = self.random.choice(TEXTS)
        if not flow and self.uses("block scalar", 0.15):
            return self.random.choice(["|", ">", "|-", ">+"]) + ("\n" + text).replace("\n", "\n" + "  " * (depth + 1))
        return self.random.choice([json.dumps(text), "'" + text.replace("'", "''") + "'", f"/plain/{self.random.randrange(99)}"])

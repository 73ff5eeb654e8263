"""Prometheus' own tool evaluates the alerts about the quorum, the archive, the witness, Kubernetes, a move and refusals for two members and a spare."""
import json

from hosts import ROOT, WORK
from regent_test import Failed
from regent_test.checks import output_of, require

FOLDER = WORK / "alert_rules"
PROMTOOL = FOLDER / "usr/bin/promtool"
SOUND = {"enabled": 1, "restorable": 1, "age_seconds": 50, "interval_seconds": 60, "holes": 1, "failing": 0, "incident": 0, "has_leader": 1,
         "regent_move_lag_seconds": 0, "regent_move_differs": 0, "regent_move_warnings": 0, "regent_events_refused_total": 7,
         "regent_client_refused_total": 0, "regent_witness_failing": 0, "regent_highly_available": 1,
         "regent_kubernetes_api_servers": 3, "regent_kubernetes_api_servers_min": 2}
OFF = dict.fromkeys(SOUND, 0) | {"has_leader": 1, "regent_highly_available": 1}
LEADERLESS = {"has_leader": 0, "regent_highly_available": 0}
# What has changed on each member, for how many minutes, the alert that then fires, and optionally what has changed on the spare.
CASES = [
    ({}, {}, 90, None),
    (LEADERLESS, LEADERLESS, 1, None, LEADERLESS),
    (LEADERLESS, LEADERLESS, 3, "NoQuorum", LEADERLESS),
    ({"regent_highly_available": 0}, LEADERLESS, 10, "NotHighlyAvailable", LEADERLESS),
    ({"age_seconds": 700}, {"age_seconds": 700}, 10, "ArchiveBehind"),
    ({"age_seconds": 700}, {"age_seconds": 0, "has_leader": 0}, 10, "ArchiveBehind"),
    ({}, {"age_seconds": 700, "has_leader": 0}, 10, None),
    ({"age_seconds": 3000, "interval_seconds": 3600}, {"age_seconds": 3000, "interval_seconds": 3600}, 10, None),
    ({"failing": 1}, {}, 5, None),
    ({"failing": 1}, {}, 15, "ArchiveFailing"),
    ({"restorable": 0}, {"restorable": 0}, 90, "ArchiveNotRestorable"),
    ({"holes": 2}, {"holes": 2}, 10, "ArchiveHole"),
    ({"holes": 2}, {"holes": 2}, 90, None),
    ({"incident": 1}, {"incident": 1}, 2, "ArchiveIncident"),
    (OFF, OFF, 90, "ArchiveStopped"),
    ({"regent_move_lag_seconds": 60}, {}, 10, None),
    ({"regent_move_lag_seconds": 60}, {}, 20, "MoveLags"),
    ({"regent_move_warnings": 1}, {}, 3, None),
    ({"regent_move_warnings": 1}, {}, 10, "MoveWarns"),
    ({}, {"regent_witness_failing": 1}, 3, None),
    ({}, {"regent_witness_failing": 1}, 10, "WitnessFailing"),
    ({"regent_kubernetes_api_servers": 2}, {"regent_kubernetes_api_servers": 2}, 10, None),
    ({"regent_kubernetes_api_servers": 1}, {"regent_kubernetes_api_servers": 1}, 3, None),
    ({"regent_kubernetes_api_servers": 1}, {"regent_kubernetes_api_servers": 1}, 10, "FewApiServers"),
    ({"regent_move_differs": 1}, {}, 2, "MoveDiffers"),
    ({"regent_events_refused_total": 9}, {}, 10, "RefusesEvents"),
    ({"regent_events_refused_total": 9}, {}, 20, None),
    ({"regent_client_refused_total": 3}, {}, 10, "RefusesClients"),
    ({"regent_client_refused_total": 3}, {}, 20, None),
]


def prepare_promtool():
    """Only unpacks the package, because installing it would start a server."""
    if not PROMTOOL.exists():
        FOLDER.mkdir(parents=True, exist_ok=True)
        output_of("apt-get", "download", "promtool" if output_of("apt-cache", "madison", "^promtool$") else "prometheus", cwd=FOLDER)
        output_of("dpkg-deb", "--extract", next(FOLDER.glob("*.deb")), FOLDER)


def rule_test(first, second, minutes, alert, spare=None):
    series = [{"series": 'etcd_server_has_leader{job="etcd",instance="e1"}', "values": "0+0x200"}]
    for node, before, changes in (("n1", SOUND, first), ("n2", SOUND, second), ("spare", OFF, spare or {})):
        for name, value in before.items():
            metric = "etcd_server_has_leader" if name == "has_leader" else name if name.startswith("regent_") else f"regent_archive_{name}"
            reason = ',reason="too_many_connections"' if name == "regent_client_refused_total" else ',prefix="/registry/"' if name.endswith("api_servers") else ""
            series.append({"series": f'{metric}{{job="a",instance="{node}"{reason}}}', "values": f"{value}+0x70 {changes.get(name, value)}+0x{minutes}"})
    wanted = [{"labels": f'{{alertname="Regent{alert}"}}', "value": 1}] if alert else []
    check = {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": f"{70 + minutes}m", "exp_samples": wanted}
    return {"interval": "1m", "input_series": series, "promql_expr_test": [check]}


def failures(rules):
    (FOLDER / "rules.yaml").write_text(rules)
    (FOLDER / "test.yaml").write_text(json.dumps({"rule_files": ["rules.yaml"], "tests": [rule_test(*case) for case in CASES]}))
    try:
        output_of(PROMTOOL, "test", "rules", FOLDER / "test.yaml")
    except Failed as failure:
        return str(failure)
    return ""


def alert_rules(_variant):
    rules = (ROOT / "deploy/alerts.yaml").read_text()
    found = failures(rules)
    require(not found, found)
    require("RegentArchiveBehind" in failures(rules.replace("and regent_archive_restorable == 1", "")), "the planted bug was not found")

"""Checks what the status says while a node receives a store over a slow link."""
import re

from regent_test.checks import require
from regent_test.clients import fetch
from unvisited import page_of, row_of, status_of

WAITING_PAGE = "ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381\n"
PROGRESS = r": [\d.]+ [KM]iB of [\d.]+ MiB \(\d+%\) at [\d.]+ [KM]iB/s, about \d+[sm] left"


def copy_seen_by(observer, receiver):
    return next((one["copy"] for one in status_of(observer).get("members", []) if one["name"] == receiver.name), None) or {}


def await_progress(site, observer, receiver, data_bytes):
    """Checks JSON, text and page on a running member. Returns the JSON of the copy."""
    copy = site.wait(lambda: (seen := copy_seen_by(observer, receiver)).get("bytes_per_second") and seen, f"progress on {observer.name}")
    require(0 < copy["bytes"] < data_bytes <= copy["total_bytes"] < 1.1 * data_bytes, f"{observer.name} shows {copy}")
    sender = row_of(status_of(observer), copy["from"])["name"]
    for said in observer.run("regent", "status")[1], page_of(observer.control_socket, "/", {"Accept": "text/html"}):
        require(re.search(f"copies the store of {sender}{PROGRESS}", said), f"{observer.name} shows no progress: {said}")
    return copy


def await_progress_of_start(site, receiver):
    """Requires the setting WAITING_PAGE."""
    site.wait(lambda: re.search("is starting.*" + PROGRESS, receiver.run("regent", "status")[1]), "progress on the starting node")
    page = fetch(site.network.address(receiver.name), 2381, "/", timeout=5)[1]
    require(re.search(PROGRESS, page), f"the page of the starting node shows no progress: {page}")

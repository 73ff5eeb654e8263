"""What a move needs from a store. The same steps move a cluster in both directions."""
from __future__ import annotations

from pathlib import Path
from typing import Protocol

from decisions import DQLITE, REGENT, Member
from dqlite_store import Dqlite
from regent_store import Regent


class Store(Protocol):
    folder: Path
    socket: Path
    port: int  # for the other members

    def members(self) -> list[Member]:
        """All nodes, sorted, including those that are down. Fails without a quorum."""

    def revision(self) -> int:
        """The newest revision."""

    def check_unused(self) -> None:
        """Fails unless create() or join() can begin on this machine."""

    def create(self, exported: Path, revision: int, address: str) -> None:
        """Starts a cluster of one with these keys, all above `revision`. Older revisions count as compacted."""

    def invite(self, address: str) -> dict[str, str]:
        """The secret with which one node joins through this one, which has `address`."""

    def join(self, invitation: dict[str, str], address: str) -> None:
        """Adds this node, which has `address`."""

    def retire(self) -> None:
        """Stops the store on this machine for good, and moves its data aside. It can be repeated in any state."""


STORES: dict[str, Store] = {DQLITE: Dqlite(), REGENT: Regent()}

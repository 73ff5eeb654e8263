"""Members connect with TLS through relays that delay all data."""
import asyncio
import contextlib
import os
import threading

from regent_test import ROOT
from regent_test.checks import require
from regent_test.clusters import Cluster
from regent_test.ports import free_ports

DELAY_SECONDS = 0.3  # in each direction


async def forward(reader, writer):
    later = asyncio.get_running_loop().call_later
    with contextlib.suppress(OSError):
        while data := await reader.read(1 << 16):
            later(DELAY_SECONDS, lambda data=data: writer.is_closing() or writer.write(data))
    later(DELAY_SECONDS, writer.close)


async def relay(ports, stop):
    async def connect(reader, writer):
        try:
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", ports[writer.get_extra_info("sockname")[1]])
            await asyncio.gather(forward(reader, far_writer), forward(far_reader, writer))
        except (OSError, asyncio.CancelledError):
            writer.close()

    servers = [await asyncio.start_server(connect, "127.0.0.1", port) for port in ports]
    await asyncio.to_thread(stop.wait)
    for server in servers:
        server.close()


def slow_link(options):
    folder = os.path.join(ROOT, "out/cluster", options.server, "slow_link")
    flags = ["--election-timeout=5000", "--heartbeat-interval=500"]
    with Cluster(options.binary, folder, 0, flags=flags, peer_tls=["--peer-auto-tls"]) as cluster:
        ports = {cluster.add_member().peer_port: port for port in free_ports(3)}
        stop = threading.Event()
        threading.Thread(target=asyncio.run, args=[relay(ports, stop)]).start()
        try:
            for member in cluster.members:
                member.start(f"--listen-peer-urls=https://127.0.0.1:{ports[member.peer_port]}")
            cluster.await_serving()
            for member in cluster.members:
                require(member.client().put("key", member.name), f"{member.name} accepts no write")
        finally:
            stop.set()
    return "all members accept writes with a round trip of 600 ms"

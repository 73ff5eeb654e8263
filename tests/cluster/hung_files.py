"""Calls that wait for the store's files hold up neither the other calls of their connection nor the guards of the member."""
import contextlib
import os
import signal
from pathlib import Path

from grpc_frames import GrpcConnection, field, framed
from regent_test import ROOT, Failed
from regent_test.checks import require
from regent_test.clusters import Cluster
from regent_test.tracing import traced
from slow_disks import wait

RANGE, RANGE_STREAM = "/etcdserverpb.KV/Range", "/etcdserverpb.KV/RangeStream"
STATUS, HASH, DEFRAGMENT = (f"/etcdserverpb.Maintenance/{method}" for method in ("Status", "HashKV", "Defragment"))
ALL_KEYS = framed(field(1, b"k") + field(2, b"l"))
VALUE = "v" * 100_000  # so large that it is stored in a blob file
READS = "pread64,preadv2"  # also a read with RWF_NOWAIT blocks if the disk's queue is full


def one_key(number):
    return framed(field(1, f"k{number:03}".encode()))


def fill(cluster, member, count):
    """Afterwards, the values are in files that the member has not opened yet."""
    for number in range(count):
        require(member.client().put(f"k{number:03}", VALUE) is not None, "a put has failed")
    restart(cluster, member)


def restart(cluster, member):
    member.stop(signal.SIGTERM)
    member.start()
    cluster.await_serving()


def store_files(member, pattern="*.blob"):
    return Path(member.data, "member").glob(f"store-*/{pattern}")


@contextlib.contextmanager
def hanging(member, system_calls, *files):
    """The member's calls hang for these files. Yields a function that tells whether a call hangs."""
    trace = Path(f"{member.log}.trace")
    trace.write_text("", encoding="utf-8")
    paths = [f"--trace-path={path}" for path in files]
    with traced([member.process.pid], "-f", *paths, f"--trace={system_calls}", f"--inject={system_calls}:delay_enter=600s", output=trace):
        yield lambda system_call: system_call in trace.read_text(encoding="utf-8")


def answered(connection, path, request):
    call = connection.start(path, request)
    connection.run_until(lambda: call.is_over)
    require(call.responses, f"{path} has failed")
    return call


def require_service(connection, hangs, what):
    """Requires answers on the connection until a read hangs, and afterwards."""
    try:
        wait(lambda: answered(connection, STATUS, framed(b"")) and hangs("pread"), f"a read of {what}")
        answered(connection, STATUS, framed(b""))
    except (Failed, OSError) as error:
        raise Failed(f"the connection is not served while {what} waits for the disk: {error}") from error


def require_complete(connection, call, values):
    require(not call.is_over, "the call has not waited for the disk")
    connection.run_until(lambda: call.is_over)
    require(sum(response.count(VALUE.encode()) for response in call.responses) == values, "values are missing")


def hung_read_of_a_key(connection, member):
    answered(connection, RANGE, one_key(0))  # opens the file
    with hanging(member, READS, *store_files(member)) as hangs:
        call = connection.start(RANGE, one_key(1))
        require_service(connection, hangs, "a key")
    require_complete(connection, call, 1)


def hung_opening_of_a_file(connection, member):
    """RocksDB holds a lock while it opens a file."""
    with hanging(member, READS, *store_files(member)) as hangs:
        connection.start(RANGE, one_key(0))
        require_service(connection, hangs, "a file's header")
        call = connection.start(RANGE, one_key(1))
        require_service(connection, hangs, "a second key of that file")
    require_complete(connection, call, 1)


def hung_part_of_a_range(connection, member):
    call = connection.start(RANGE, ALL_KEYS)
    connection.run_until(lambda: call.unparsed)
    with hanging(member, READS, *store_files(member)) as hangs:
        require_service(connection, hangs, "the rest of a large range")
    require_complete(connection, call, 500)


def hung_slice_of_a_stream(connection, member):
    with hanging(member, READS, *store_files(member)) as hangs:
        call = connection.start(RANGE_STREAM, ALL_KEYS)
        require_service(connection, hangs, "a RangeStream")
    require_complete(connection, call, 500)


def hung_reads(options):
    """Each kind of read hangs in turn. The values exceed the store's cache."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "hung_reads")
    cases = (hung_read_of_a_key, hung_opening_of_a_file, hung_part_of_a_range, hung_slice_of_a_stream)
    with Cluster(options.binary, folder, 1, flags=["--memory-bytes=128MiB"]) as cluster:
        member = cluster.members[0]
        fill(cluster, member, 500)
        for case in cases:
            with GrpcConnection(member.client_port) as connection:
                case(connection, member)
            restart(cluster, member)
    return f"{len(cases)} kinds of reads hung, and their connection was served"


def hung_maintenance(options):
    """A hash and a defragmentation do not end. Meanwhile, the history guard saves what the member has applied."""
    folder = os.path.join(ROOT, "out/cluster", options.server, "hung_maintenance")
    with Cluster(options.binary, folder, 1, flags=["--self-healing"], peer_tls=("--peer-auto-tls",)) as cluster:
        member = cluster.members[0]
        applied = Path(member.data, "member/applied")
        fill(cluster, member, 10)
        require(member.client().put("unflushed", "value") is not None, "a put has failed")
        with GrpcConnection(member.client_port) as connection:
            with hanging(member, f"{READS},fdatasync", *store_files(member), *store_files(member, "MANIFEST-*")) as hangs:
                calls = [connection.start(path, framed(b"")) for path in (HASH, DEFRAGMENT)]
                wait(lambda: hangs("pread") and hangs("fdatasync"), "the hash and the defragmentation")
                for _ in range(2):
                    before = applied.read_bytes()
                    require(member.client().put("meanwhile", "value") is not None, "a put has failed")
                    wait(lambda before=before: applied.read_bytes() != before, "the history guard's save")
                answered(connection, STATUS, framed(b""))
                require(not any(call.is_over for call in calls), "a call has not waited for the disk")
            connection.run_until(lambda: all(call.is_over for call in calls))
            require(all(call.responses for call in calls), "the hash or the defragmentation has failed")
    return "the applied entries were saved twice meanwhile"


SCENARIOS = [hung_reads, hung_maintenance]

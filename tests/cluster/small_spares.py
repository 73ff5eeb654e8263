"""A spare in 128 MiB stays within its memory, whatever waits in it and whatever its member sends to it."""
import contextlib
import signal

from grpc_frames import PUT, WATCH, GrpcConnection, field, framed
from heavy_clients import VALUE, SmallMachines, metric
from regent_test.checks import require, until

RANGE, DELETE_RANGE, TXN = (PUT.replace("Put", name) for name in ("Range", "DeleteRange", "Txn"))


def send_all(stack, node, path, request, count, ends=True):
    """Sends the requests on connections with 100 calls each, without waiting for responses. Returns the connections."""
    connections = [stack.enter_context(GrpcConnection(node.client_port)) for _ in range(count // 100)]
    for connection in connections:
        calls = [connection.start(path, request, ends) for _ in range(100)]
        connection.run_until(lambda calls=calls: all(call.is_over or not call.unsent for call in calls))
    return connections


def await_ends(connections):
    for connection in connections:
        connection.run_until(lambda calls=connection.calls: all(call.is_over for call in calls.values()))


def flood_without_member(options):
    """A frozen member still seems connected at first, so the calls wait in other places than for a member that is gone."""
    put = framed(field(1, b"key") + field(2, VALUE[:3000]))
    watchers = framed(field(1, field(1, VALUE[:3000]))) * 60
    said = []
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "flood_without_member", 1, spares=1)
        member, spare = machines.nodes

        def flood(what, *calls):
            machines.peaks.clear()
            with contextlib.ExitStack() as clients:
                machines.survive(what, [lambda: await_ends(send_all(clients, spare, *calls))])
            said.append(f"{what}: {machines.peaks[spare.name]} MiB")

        member.process.send_signal(signal.SIGSTOP)
        try:
            flood("puts for a frozen member", PUT, put, 12_000)
        finally:
            member.process.send_signal(signal.SIGCONT)
        member.stop()
        del machines.groups[member]
        flood("puts without a member", PUT, put, 12_000)
        flood("more puts without a member", PUT, put, 24_000)
        flood("watchers without a member", WATCH, watchers, 1000, False)
        for kind in "calls", "streams":
            until(lambda kind=kind: metric(spare, f'regent_client_memory_bytes{{kind="{kind}"}}') == 0, f"the spare to free the memory of {kind}")
        member.start()
        until(lambda: spare.client().put("key", "value"), "the spare to serve again")
    return "highest anonymous memory of the spare with " + ", ".join(said)


def give_much_memory(member, spare):
    member.stop()
    member.start("--memory-bytes=2GiB", "--response-memory-bytes=512MiB")
    until(lambda: spare.client().put("ready", "again"), "the spare to serve")


def delete_at_once(machines, megabytes, wrap):
    """Four clients delete that much each through the spare, and ask for the values. Returns the sizes of their responses."""
    member, spare = machines.nodes
    with GrpcConnection(member.client_port) as connection:
        for client in range(4):
            puts = [framed(field(1, b"%d/%d" % (client, number)) + field(2, VALUE)) for number in range(megabytes)]
            require(connection.put(*puts) == megabytes, "a put has failed")

    def delete(client):
        path, request = wrap(field(1, b"%d/" % client) + field(2, b"%d0" % client) + b"\x18\x01")
        with GrpcConnection(spare.client_port) as connection:
            call = connection.start(path, framed(request))
            connection.run_until(lambda: call.is_over)
            return sum(map(len, call.responses))

    sizes = machines.survive(f"responses of {megabytes} MB", [lambda client=client: delete(client) for client in range(4)])
    require(all(member.client().keys(f"{client}/") == set() for client in range(4)), "a deletion has not taken effect")
    return sizes


def large_responses_to_writes(options):
    """The member has much memory. Responses of up to a third of the spare's memory arrive, and larger ones are dropped."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "large_responses_to_writes", 1, spares=1)
        member, spare = machines.nodes
        give_much_memory(member, spare)
        sizes = delete_at_once(machines, 55, lambda deletion: (DELETE_RANGE, deletion))
        require(sizes == [0] * 4, f"responses of 55 MB have arrived with {sizes} bytes")
        sizes = delete_at_once(machines, 40, lambda deletion: (TXN, field(2, field(3, deletion))))
        require(min(sizes) > 40 * len(VALUE), f"responses of 40 MB have arrived with {sizes} bytes")
        return f"highest anonymous memory of the spare: {machines.peaks[spare.name]} MiB"


def large_values_in_short_calls(options):
    """Nothing in these requests says that their responses are large. The member has much memory."""
    with contextlib.ExitStack() as stack:
        machines = SmallMachines(stack, options, "large_values_in_short_calls", 1, spares=1)
        member, spare = machines.nodes
        give_much_memory(member, spare)
        with GrpcConnection(member.client_port) as connection:
            require(connection.put(*[framed(field(1, b"k%d" % number) + field(2, VALUE)) for number in range(10)]) == 10, "a put has failed")

        def call_at_once(what, path, request, count):
            """40 clients make that many calls each. Returns the number of responses."""
            def client():
                with GrpcConnection(spare.client_port) as connection:
                    calls = connection.start_many(path, framed(request), count)
                    await_ends([connection])
                    return sum(len(call.responses) for call in calls)
            return sum(machines.survive(what, [client] * 40))

        for what, read, count in ("one key", field(1, b"k1"), 20), ("ten keys", field(1, b"k") + field(2, b"l") + b"\x18\x0a", 1):
            put_and_read = field(2, field(2, field(1, b"other"))) + field(2, field(1, read))
            require(call_at_once(f"writes that read {what}", TXN, put_and_read, count) > 0, f"no write that reads {what} has a response")
            done = call_at_once(f"reads of {what}", RANGE, read, count)
            require(done == 40 * count, f"only {done} of {40 * count} reads of {what} have succeeded")
        return f"highest anonymous memory of the spare: {machines.peaks[spare.name]} MiB"


SCENARIOS = [flood_without_member, large_responses_to_writes, large_values_in_short_calls]

"""A disk that is really full: a small file system, a file that fills it up, and the server with its clients."""
import glob
import json
import os
import signal
import subprocess
import time

from harness import Loss, Writers, crash_node, start_server, stop_server, verify
from regent_test import Failed, programs
from regent_test.clients import fetch, plain, text
from regent_test.mounts import mounted, tmpfs

NO_SPACE = "mvcc: database space exceeded"


class SmallDisk:
    """A small file system that the test mounts: tmpfs, or ext4 or btrfs in a file."""

    def __init__(self, folder, kind, megabytes):
        self.path, self.kind, self.megabytes = os.path.join(folder, "disk"), kind, megabytes
        self.image = os.path.join(folder, "image")
        os.makedirs(self.path)

    def __enter__(self):
        if self.kind == "tmpfs":
            self.mount = tmpfs(self.path, f"{self.megabytes}m")
        else:
            with open(self.image, "wb") as image:
                image.truncate(self.megabytes << 20)
            flags = ["-m", "0"] if self.kind == "ext4" else []
            subprocess.run([f"mkfs.{self.kind}", "-q", *flags, self.image], check=True, stdout=subprocess.DEVNULL)
            self.mount = mounted(self.path, "-o", "loop", self.image)
        self.mount.__enter__()
        return self

    def __exit__(self, *failure):
        self.mount.__exit__(*failure)

    def free_bytes(self):
        facts = os.statvfs(self.path)
        return facts.f_bavail * facts.f_frsize

    def fill(self):
        """Fills the file system to the last byte."""
        with open(os.path.join(self.path, "ballast"), "ab", buffering=0) as ballast:
            for size in (1 << 20, 4096, 512, 1):
                block = b"b" * size
                try:
                    while True:
                        if ballast.write(block) == 0:
                            break
                except OSError:
                    pass

    def free(self):
        os.remove(os.path.join(self.path, "ballast"))


def call(server, path, message, seconds=10):
    """Calls the JSON gateway. Returns (response, None) or (None, error text)."""
    try:
        status, answer = fetch("127.0.0.1", server.client_port, f"/v3/{path}", message, timeout=seconds)
    except OSError as error:
        return None, f"no answer: {error}"
    return (json.loads(answer), None) if status == 200 else (None, answer)


def put(server, key, value="v", seconds=10):
    return call(server, "kv/put", {"key": text(key), "value": text(value)}, seconds)


def expect(result, what):
    answer, error = result
    if error is not None:
        raise Loss(f"{what}: {error.strip()}")
    return answer


def read(server, key, serializable=False):
    answer = expect(call(server, "kv/range", {"key": text(key), "serializable": serializable}), f"reading {key}")
    values = [plain(kv["value"]) for kv in answer.get("kvs", [])]
    return values[0] if values else None


def puts_until_refused(server, count=400):
    """Puts large values until one is refused. Returns the number of accepted ones, and the error."""
    for number in range(count):
        _, error = put(server, f"large-{number}", "x" * 300_000, seconds=15)
        if error is not None:
            return number, error
    raise Failed(f"{count} large values got in: the disk is not full")


def full_disk(folder, options, kind="tmpfs"):
    """RK-59: the disk fills up under load. Reads and deletes still work, with free space also writes."""
    with SmallDisk(folder, kind, 128) as disk:
        server = crash_node(options.server, os.path.join(disk.path, "data"), os.path.join(folder, "server.log"))
        record = os.path.join(folder, "record.txt")
        try:
            start_server(server)
            acknowledged = load_until_full(server, disk, record)
            large, error = puts_until_refused(server)
            if NO_SPACE not in error:
                raise Loss(f"the put on the full disk: {error}")
            disk.fill()  # another process takes the space that the server has released
            works_while_full(server, record, large)
            server.process.send_signal(signal.SIGTERM)
            if server.process.wait(60) != -signal.SIGTERM:
                raise Loss(f"the end on a full disk: {server.process.returncode}; {server.log_tail()}")
            disk.fill()
            start_server(server)
            reads_while_full(server, record, large)
            server.kill()
            start_server(server)
            reads_while_full(server, record, large)
            disk.free()
            after = goes_on(server)
            verify(server.endpoint, record, 0)
            server.kill()
            start_server(server)
            verify(server.endpoint, record, 0)
            if read(server, "after") != after:
                raise Loss("what was written when there was space again is gone")
            if large > 0 and read(server, "large-0") is None:
                raise Loss("large-0 is gone")
        finally:
            stop_server(server)
    return f"{kind}: {acknowledged} writes acknowledged before, {large} large ones while it filled up, none lost; it went on"


def load_until_full(server, disk, record):
    """Fills the disk while writers are at work."""
    writers = Writers(server.endpoint, record, "full", count=32)
    writers.wait_for(500)
    disk.fill()
    writers.process.send_signal(signal.SIGSTOP)  # otherwise they use up the log's space if this process is late
    disk.fill()  # the server may have released some space meanwhile
    free, acknowledged = disk.free_bytes(), writers.acknowledged()
    writers.process.send_signal(signal.SIGCONT)
    if free > 4096:
        raise Failed(f"{free} bytes are free: the disk is not full")
    try:
        writers.wait_for(acknowledged + 200)  # these use the space that the log has prepared
    except Failed:
        # The server also measures the disk every second, and then rightly refuses the writers at once.
        if writers.process.poll() is None or NO_SPACE not in (put(server, "refused")[1] or ""):
            raise
    writers.process.send_signal(signal.SIGTERM)
    writers.process.communicate()
    return writers.acknowledged()


def works_while_full(server, record, large):
    alarms = expect(call(server, "maintenance/alarm", {"action": "GET"}), "the alarms")
    if not any(alarm["alarm"] == "NOSPACE" for alarm in alarms.get("alarms", [])):
        raise Loss(f"no alarm on a full disk: {alarms}")
    verify(server.endpoint, record, 0)
    if large > 1:
        expect(call(server, "kv/deleterange", {"key": text("large-1")}), "deleting on a full disk")
        if read(server, "large-1") is not None:
            raise Loss("the deleted key is still there")
    if server.process.poll() is not None:
        raise Loss(f"the server ended: {server.process.returncode}; {server.log_tail()}")


def reads_while_full(server, record, large):
    verify(server.endpoint, record, 0)
    if large > 0 and read(server, "large-0", serializable=True) is None:
        raise Loss("large-0 is gone after a restart on the full disk")
    _, error = put(server, "refused", seconds=15)
    if error is None or NO_SPACE not in error:
        raise Loss(f"a put on the full disk after a restart: {error}")


def disarm(server):
    """Disarms all alarms, as an operator does when there is space again. Returns their number."""
    alarms = expect(call(server, "maintenance/alarm", {"action": "GET"}), "the alarms").get("alarms", [])
    for alarm in alarms:
        expect(call(server, "maintenance/alarm", {"action": "DEACTIVATE", "memberID": alarm["memberID"],
                                                  "alarm": alarm["alarm"]}), "disarming")
    return len(alarms)


def goes_on(server):
    """With free space and after disarming the alarm, as in etcd, puts must succeed again."""
    end = time.monotonic() + 60
    while True:
        disarm(server)
        value = f"value {time.monotonic()}"
        _, error = put(server, "after", value)
        if error is None:
            return value
        if time.monotonic() > end:
            raise Loss(f"with space again: {error}")
        time.sleep(0.2)


def full_disk_etcd(folder, options):
    """The control: what etcd does on such a disk. A put on the full disk must not be acknowledged."""
    binary = programs.tool("etcd")
    if not os.path.exists(binary):
        raise Failed(f"{binary} is missing; tests/tools/build etcd builds it")
    with SmallDisk(folder, "tmpfs", 256) as disk:  # etcd's two segments of 64 MB must fit after the space is freed
        server = crash_node(binary, os.path.join(disk.path, "data"), os.path.join(folder, "server.log"))
        try:
            start_server(server)
            expect(put(server, "before"), "the first put")
            disk.fill()
            large, error = puts_until_refused(server)
            alive = server.process.poll() is None
            ended = "goes on" if alive else f"ends with {server.process.returncode}"
            stop_server(server)
            try:
                start_server(server, seconds=15)
                again = "starts on the full disk"
            except Failed:
                again = "does not start on the full disk"
            stop_server(server)
            disk.free()
            start_server(server)
            if read(server, "before") != "v":
                raise Failed("etcd lost the first put")
        finally:
            stop_server(server)
    return f"etcd: {large} large puts, then {error.strip()[:120]!r}; it {ended}, {again}"


def full_disk_ext4(folder, options):
    return full_disk(folder, options, "ext4")


def killed_on_a_full_disk(folder, options):
    """Other files fill the disk, and the server is killed before it needs its reserve. It must start again. Without the
    reserve, it must name the reason: it must not look like damage."""
    with SmallDisk(folder, "tmpfs", 160) as disk:
        data, refusal = os.path.join(disk.path, "data"), "it starts"
        server = crash_node(options.server, data, os.path.join(folder, "server.log"))
        try:
            start_server(server)
            expect(put(server, "before"), "the first put")
            disk.fill()
            server.kill()
            start_server(server)
            if read(server, "before") != "v":
                raise Loss("the put is gone after a start on the full disk")
            server.kill()
            for reserve in glob.glob(os.path.join(data, "member", "reserve*")):
                os.remove(reserve)
            disk.fill()
            try:
                start_server(server, seconds=15)
            except Failed as failure:
                refusal = str(failure)
            if "free some disk space" not in refusal:
                raise Failed(f"a start without any space must name the reason: {refusal}")
        finally:
            stop_server(server)
    return "it started with its reserve; without it, it asked for disk space"


CASES = {"RK-59-full-disk": full_disk, "RK-59-full-disk-ext4": full_disk_ext4, "killed-on-a-full-disk": killed_on_a_full_disk, "full-disk-etcd": full_disk_etcd}

"""Every test of every suite: its command, what it needs, and how much of the machine it takes.

To add a suite, write a function that yields its tests, list the function in SUITES, and give the suite a row in tests/slots. A new
scenario of an existing script, and a new program of regent_test in a CMakeLists.txt, need no change here.
"""
import functools
import math
import os
import re
import shutil
from collections.abc import Callable, Iterator
from typing import NamedTuple

from discovery import scenarios, unit_programs
from model import ALONE, COMPUTES, HOSTS, LOADS, RELEASE, ROOT, WAITS, Selection, Test

PROGRAM = "server/regent"
# The other programs of unit tests have one thread.
WITH_THREADS = ("runtime_tests", "metrics_tests", "logging_tests", "store_tests", "node_tests", "http_tests", "h2_tests", "json_gateway_tests",
                "peer_tests", "front_tests", "forwarding_thread_tests", "directory_backups_tests")
# These take over five seconds each, so tier quick leaves them out.
SLOW_UNIT_TESTS = ("FuzzUndoInput.MutantsAreReadOrRefused", "LogDamage.NoFlippedByteOfAMarkedLogIsSilent",
                   "StartPlan.NoCombinationDeletesDataOrCreatesAClusterOverIt", "OldImages.NoNodeThatKnowsOfALaterTermAcknowledgesADeposedLeader",
                   "OldImages.AFloorAloneDoesNotPreventThat", "RocksEngine.AfterAPauseAFlushIsAsFastAsBefore",
                   "ServerLogDeathTest.ABlockedOutputPreventsNoEnd", "TlsListenerTest.SilentClientsAreDisconnectedWhileOthersAreServed",
                   "DetourTest.CallsForDataAndTheirStreamsLeaveASlowDiskAndReturnEachTime",
                   "DetourTest.SerializableReadsAreLinearizableOnBothSidesUntilThisMemberHasCaughtUp",
                   "DetourTest.WithoutDataAllCallsAreForwardedUntilTheMemberIsReady")
# The share of each mode of the simulation in the time for seeds. A mode that is not named has 1.
SIM_SHARES = {"site": 7, "clusters": 5, "archive": 4, "move": 3, "repairs": 2, "spares": 2, "forwarding": 2, "half-broken": 2, "pair-site": 2}


# ---- fixtures ------------------------------------------------------------------------------------------------------

def tools(*groups):
    return tuple(Test(f"provide/{group}", ("tests/tools/build", group), LOADS) for group in groups)


def build_of(preset, *targets):
    return Test(f"provide/{preset}-{targets[0]}", ("nice", "-n", "19", "deploy/build", preset, *targets), LOADS)


ETCD = tools("etcd")
PACKAGE_BUILD = build_of("package", "regent", "regent_static")


def with_kubernetes(selection, *fixtures, groups=("kubernetes",)):
    """Returns the fields of a test that needs etcd's and Kubernetes' programs. Tier ci takes Kubernetes from conda-forge if micromamba is
    there, which saves ten minutes."""
    if os.environ.get("ETCD_TOOLS"):
        return {"fixtures": fixtures}
    if selection.tier == "ci" and shutil.which("micromamba"):
        packaged = Test("provide/packaged", ("tests/tools/packaged",), WAITS, fixtures=ETCD)
        return {"fixtures": (packaged, *fixtures), "variables": (f"ETCD_TOOLS={ROOT}/out/tools/packaged-1.34.3",)}
    return {"fixtures": (*ETCD, *tools(*groups), *fixtures)}


def run_program(name, program, *arguments, folders=""):
    return Test(name, (f"{RELEASE}/{program}", *map(str, arguments)), programs=(program,), folders=tuple(folders.split()), is_one_case=True)


# ---- suites --------------------------------------------------------------------------------------------------------

def tidy(_selection):
    yield Test("rules", ("python3", "tests/tidy/tidy.py"))


def manual(_selection):
    yield Test("pages", ("tests/manual/run",), WAITS, (PROGRAM,))


def lint(selection):
    yield Test("linters", ("tests/tidy/lint.py", *filter(None, [selection.only]), *selection.flag("since")),
               programs=("api/contract/libregent_proto.a",))


def unit(selection):
    for program in unit_programs(selection):
        skipped = SLOW_UNIT_TESTS if selection.tier == "quick" and not selection.only else ()
        yield program.test(selection.build, selection, skipped, programs=(program.path,))
    if not selection.only:
        yield Test("library", ("tests/support/library_test.py",), WAITS)
        yield Test("schedule", ("tests/schedule/schedule_test.py",), WAITS)


def model(selection):
    operations, views = selection.by_tier((200_000, 10_000), (1_000_000, 50_000), (10_000_000, 1_000_000))
    store, voters, seed = "tests/model/model_test", "tests/server/healing/voters_model", selection.flag("seed")
    yield run_program("memory", store, "--operations", operations, *seed, folders="mvcc state")
    yield run_program("rocksdb", store, "--operations", operations // 5, "--engine", "rocksdb", *seed, folders="mvcc state engine")
    yield run_program("canaries", store, "--canary", "all", "--operations", 60_000, *seed, folders="mvcc state")
    yield run_program("voters", voters, "--views", views, "--large-views", views // 100, *seed, folders="healing placement")
    yield run_program("voters-canaries", voters, "--canaries", folders="healing placement")
    if selection.tier != "quick":
        yield Test("source", ("tests/move/assumptions", *seed), LOADS, ("tests/move/source_model", "tests/move/copy_snapshots"), ETCD,
                   folders=("move", "follow"))


def sim(selection):
    """Tier quick only tries new seeds. The other tiers also insist on the counters, and look for the planted bugs."""
    modes = ["single", *re.findall(r'\{\.name = "([\w-]+)"', (ROOT / "tests/sim/cluster_modes.cc").read_text())]
    seconds_of_share = 60 * selection.by_tier(1, 12, 120) / sum(SIM_SHARES.get(mode, 1) for mode in modes)
    tests = []
    for mode in modes:
        program = "tests/sim/sim" if mode == "single" else "tests/sim/sim_cluster"
        seconds = math.ceil(seconds_of_share * SIM_SHARES.get(mode, 1))
        tests.append(run_program(mode, program, f"--{mode}", "--seconds", seconds, *selection.flag("seed"),
                                 *["--no-coverage"] * (selection.tier == "quick")))
        if selection.tier != "quick":
            tests.append(run_program(f"{mode}-canaries", program, f"--{mode}", "--canaries"))
    if selection.tier != "quick":
        tests += [run_program(f"{name}-cases", f"tests/sim/sim_{name}_cases", "--gtest_brief=1") for name in ("archive", "route")]
    yield from [test for test in tests if test.name == selection.only] or (test for test in tests if selection.only in test.name)


def config(selection):
    yield Test("compare", ("tests/config/compare.py", *selection.flag("seed")), programs=("tests/config/read_config",))


def formats(selection):
    yield Test("fixtures", ("tests/formats/run", *selection.flag("only")), WAITS, (PROGRAM,), ETCD)  # one test: the addresses are fixed


def on_disks(script, programs, selection):
    yield from scenarios(script, selection, weights=(COMPUTES, COMPUTES), programs=(PROGRAM, "tests/crash/crash_client", *programs),
                         fixtures=ETCD)


def regress(selection):
    programs = (PROGRAM, "tests/crash/crash_client", "tests/model/model_test", "tests/sim/sim_cluster", "tests/regress/clock_leases",
                "tests/regress/libshifted_clock.so", "tests/crashpoints/crash_points", "tests/corrupt/corrupt_matrix",
                *(program.path for program in unit_programs(selection._replace(only=""))))
    # One test, because several rows share a command.
    yield Test("table", ("tests/regress/run", "--tier", selection.tier, *selection.flag("only")), programs=programs, fixtures=ETCD)
    if not selection.only:
        yield Test("permissions", ("tests/conformance/auth/planted",), programs=(PROGRAM,), fixtures=ETCD)


def through_spare(selection):
    packages = selection.by_tier(["etcdctl"], *[["differential", "auth", "history", "client", "sidebyside", "etcdctl", "httpapi"]] * 2)
    for package in packages:
        yield conformance_of(f"spare-{package}", selection, "--spare", "--packages", package, fixtures=ETCD)


def conformance_of(name, selection, *flags, weight=HOSTS, **fields):
    tier = selection.by_tier("ci", "ci", "full")
    return Test(name, ("tests/conformance/run", "--tier", tier, *selection.flag("seed"), *flags), weight, (PROGRAM,), **fields)


def conformance(selection):
    if selection.only:
        yield conformance_of("chosen", selection, *selection.flag("only"), **with_kubernetes(selection))
        return
    packages = ["auth", "client", "etcdctl"]
    if selection.tier != "quick":
        yield conformance_of("kubernetes", selection, "--kubernetes-only", **with_kubernetes(selection))
        packages += ["differential", "history", "sidebyside", "bad_input", "httpapi", "commandline", "inspect", "backup"]
    for package in packages:
        yield conformance_of(package, selection, "--packages", package, fixtures=ETCD)
    yield from through_spare(selection)


def kubernetes(selection):
    yield conformance_of("acceptance", selection, "--kubernetes-only", "--only", selection.only or "^TestKubeAPIServer$",
                         **with_kubernetes(selection))


def tls(selection):
    yield Test("clients", ("tests/tls/run", "--tier", selection.tier, *selection.flag("only")), LOADS, (PROGRAM,), ETCD)


def cluster(selection):
    if selection.tier == "quick":  # Debian's etcdctl is the client, so no Go is needed
        yield from scenarios("tests/cluster/run", selection, programs=(PROGRAM,), variables=("ETCD_TOOLS=/usr/bin",))
        return
    programs = (PROGRAM, "tests/corrupt/change_value", "tests/bench/bench_loader", "tests/crash/dropfs")
    yield from scenarios("tests/cluster/run", selection, programs=programs, **with_kubernetes(selection))
    if not selection.only and selection.part.partition("/")[0] in ("", "1"):
        yield from scenarios("tests/cluster/recovery", selection._replace(part=""), prefix="recovery-", programs=(PROGRAM,), fixtures=ETCD)


def archive(selection):
    programs = (PROGRAM, "tests/server/base/bucket_contract_tests", "tests/regress/libshifted_clock.so")
    yield from scenarios("tests/archive/run", selection, programs=programs, **with_kubernetes(selection, groups=("kubernetes", "controllers")))


def move(selection):
    sources = (*ETCD, Test("provide/etcd34", ("tests/tools/etcd34",), WAITS), *tools("etcd35", "etcd36", "kine"))
    yield from scenarios("tests/move/run", selection, programs=(PROGRAM,), **with_kubernetes(selection, *sources))


def upgrade(selection):
    yield from scenarios("tests/upgrade/run", selection, prepare=True, programs=(PROGRAM,), fixtures=tools("etcd", "kine"))


def usage(selection):
    yield Test("counting", ("tests/usage/run", *selection.flag("only")), HOSTS, (PROGRAM,), lock="packages")  # it installs Chromium


def demo(selection):
    yield Test("tools", ("tests/demo/run", *selection.flag("only")), HOSTS, (PROGRAM,))  # one test, because the demo has fixed ports


def patroni(_selection):
    yield Test("failover", ("tests/clients/patroni",), HOSTS, (PROGRAM,), lock="packages")


def deploy(selection):
    fixtures = (PACKAGE_BUILD, *ETCD, *(tools("kubernetes", "kubeadm") if selection.tier == "full" else ()))
    yield Test("packages", ("tests/deploy/run", "--tier", selection.tier), HOSTS, fixtures=fixtures, lock="packages")
    yield Test("shipped", ("tests/deploy/shipped",), WAITS, (PROGRAM,), (PACKAGE_BUILD,))
    yield Test("cross", ("tests/deploy/cross",), WAITS, lock="packages")


def static(selection):
    yield from scenarios("tests/static/run", selection._replace(tier="ci"), weights=(WAITS, HOSTS), prepare=True,
                         **with_kubernetes(selection, PACKAGE_BUILD))


def microk8s(selection):
    yield from scenarios("tests/microk8s/run", selection, weights=(HOSTS, HOSTS), prepare=True, fixtures=(PACKAGE_BUILD, *ETCD), lock="packages")


def distro(selection):
    yield from scenarios("tests/distro/run", selection, *selection.variant, weights=(HOSTS, HOSTS), prepare=True,
                         fixtures=(PACKAGE_BUILD, *ETCD), lock="packages")


def bench(selection):
    programs = tuple(f"tests/bench/bench_{name}" for name in ("loader", "watch", "lease", "idle", "probe", "nodes", "delay", "floor"))
    flags = (*(("--rows", selection.only) if selection.only else ()), *(("--large",) if selection.tier == "full" else ()))
    yield Test("rows", ("tests/bench/run", *selection.flag("seed"), *flags), ALONE, programs,
               (PACKAGE_BUILD, *tools("etcd", "kubernetes", "kine", "kwok", "bench")))


def asan(selection):
    build = build_of("asan", "unit_tests", "crash_points")
    for program in unit_programs(selection):
        if program.name != "replay_tests":  # the suite fuzz has its inputs
            yield program.test("build/asan", selection, fixtures=(build,), variables=("TZ=UTC",))
    if not selection.only:
        yield Test("crash-points", ("build/asan/tests/crashpoints/crash_points", "--episodes", "1", "--jobs", "2", *selection.flag("seed")),
                   fixtures=(build,))


def tsan(selection):
    build = build_of("tsan", *WITH_THREADS)
    for program in unit_programs(selection):
        if program.name in WITH_THREADS:
            # Without TZ every log line copies the zone's name, under a lock of the C library that the sanitizer cannot see.
            yield program.test("build/tsan", selection, fixtures=(build,), variables=("TZ=UTC",))


def whole_program(preset, flags, selection):
    """All processes of a build write their reports into one directory, so its cases take turns."""
    yield from scenarios("tests/sanitized/run", selection._replace(tier="ci"), *flags, weights=(LOADS, LOADS), lock=preset,
                         fixtures=(build_of(preset, "regent"), *tools("etcd", "kine")))


def fuzz(selection):
    replay = "tests/fuzz/replay_tests"
    inputs = Test("provide/fuzz-seeds", (f"{RELEASE}/{replay}", "--gtest_brief=1"), programs=(replay,), variables=("FUZZ_SEEDS=out/fuzz",))
    names = ["request", *(path.name.removesuffix("_replay_test.cc") for path in sorted(ROOT.glob("tests/fuzz/*_replay_test.cc")))]
    for name in names:
        if selection.only in name:
            yield Test(name, ("tests/fuzz/run", name, str(selection.by_tier(20, 20, 600)), str(selection.seed)),
                       fixtures=(build_of("asan", "fuzz_targets"), inputs))


class Suite(NamedTuple):
    tests: Callable[[Selection], Iterator[Test]]
    folders: str = ""  # a change in one of these folders calls for the suite
    expected: int = 1  # with fewer passed cases, something has gone missing
    expected_when_quick: int = 0  # 0: the suite has no tier quick
    has_only: bool = True


SUITES = {
    "tidy": Suite(tidy, "", 36, 36, has_only=False),
    "manual": Suite(manual, "admin cli config features deploy", 3, 3, has_only=False),
    "unit": Suite(unit, "", 2000, 2000),
    "model": Suite(model, "", 6, 5, has_only=False),
    "sim": Suite(sim, "raft core replica membership kv healing placement health history repair controller witness start app forward archive move", 30, 14),
    "cluster": Suite(cluster, "raft core replica membership kv healing placement health history repair controller peer forward start app admin cli", 200, 15),
    "config": Suite(config, "config", 3000, 3000, has_only=False),
    "formats": Suite(formats, "disk log state backup etcd_file archive restore", 40, 40),
    "conformance": Suite(conformance, "contract service mvcc core watch kv transport auth http grpc json front", 1000, 250),
    "clients": Suite(lambda selection: conformance(selection._replace(tier="quick")), "", 250, 250, has_only=False),
    "spare": Suite(through_spare, "", 400, has_only=False),
    "kubernetes": Suite(kubernetes),
    "lint": Suite(lint, "", 5),
    "crash": Suite(functools.partial(on_disks, "tests/crash/run", ("tests/crash/dropfs", "tests/crashpoints/crash_points")), "disk log engine", 10),
    "corrupt": Suite(functools.partial(on_disks, "tests/corrupt/run", ("tests/corrupt/corrupt_matrix",)), "disk log engine start", 5),
    "ioerr": Suite(functools.partial(on_disks, "tests/ioerr/run", ("tests/ioerr/libfailcall.so",)), "disk log engine start", 5),
    "regress": Suite(regress, "raft log mvcc watch", 70),
    "tls": Suite(tls, "net front", 25),
    "archive": Suite(archive, "features archive bucket undo witness restore fleet", 50),
    "move": Suite(move, "features move follow", 70),
    "upgrade": Suite(upgrade, "disk state peer", 15),
    "usage": Suite(usage, "features usage fleet"),
    "demo": Suite(demo, "cli"),
    "patroni": Suite(patroni, "json", has_only=False),
    "deploy": Suite(deploy, "deploy linking", 35, has_only=False),
    "static": Suite(static, "linking", 7),
    "microk8s": Suite(microk8s, "deploy", 5),
    "distro": Suite(distro, "deploy", 20),
    "asan": Suite(asan, "", 1500),
    "tsan": Suite(tsan, "runtime", 300),
    "sanitized": Suite(functools.partial(whole_program, "asan", ()), "", 7),
    "threads": Suite(functools.partial(whole_program, "tsan", ("--threads",)), "runtime", 4),
    "fuzz": Suite(fuzz, "", 26),
    "bench": Suite(bench),
}
QUICK_SUITES = ("tidy", "manual", "unit", "model", "sim", "cluster")
PARTS_OF_CONFORMANCE = ("clients", "spare", "kubernetes")

// The load of a cluster with 130,000 nodes (nodes_load.h), for any etcd-compatible server. Prints one JSON object.
//
//   bench_nodes --endpoint HOST:PORT,HOST:PORT,HOST:PORT --share 0.1 --seconds 10
#include "tests/bench/flags.h"
#include "tests/bench/nodes_load.h"

int main(int argc, char** argv) {
  using namespace regent::bench;
  Flags flags(argc, argv);
  const NodesOptions options{.endpoint = flags.Text("--endpoint", "127.0.0.1:2379"),
                             .share = flags.Real("--share", 1),
                             .seconds = flags.Real("--seconds", 10),
                             .warmup_seconds = flags.Real("--warmup", 1),
                             .compact_every = flags.Real("--compact-every", 0),
                             .seed = flags.Number("--seed", 1),
                             .server_pids = flags.Text("--server-pid", "")};
  flags.RefuseUnread();
  if (options.share <= 0) flags.Refuse("--share must be above 0");
  NodesLoad load(options);
  const bool passed = load.Run();
  JsonObject result;
  load.Report(result);
  result.Print();
  return passed ? 0 : 1;
}

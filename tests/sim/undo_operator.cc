#include "tests/sim/undo_operator.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/key_range.h"
#include "glog/logging.h"
#include "server/features/undo/undo_messages.h"
#include "tests/sim/user_client.h"

namespace regent::sim {
namespace {

using server::UndoReport;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kUndonePrefix[] = "undone/";

class UndoOperator {
 public:
  UndoOperator(Site& site, SiteArchive& archive, UndoCounters& counters)
      : site_(site), archive_(archive), counters_(counters) {}

  void Run() {
    if (!DeleteKeys()) return site_.verdict().Broken("the keys for an undo cannot be written");
    const bool has_fault = site_.OneIn(2);
    const UndoReport report = Undo(has_fault);
    LOG(INFO) << "== the undo ends with: " << report.note << "\n" << report.output;
    for (Installation* machine : site_.all()) machine->SwitchOn();
    const std::string flaw = site_.Await([this] { return site_.FindFlaw(); }, seconds(120));
    if (!flaw.empty()) return site_.verdict().Broken("after an undo, " + flaw);
    const bool is_done = report.state == UndoReport::State::kDone;
    const ArchiveCauses& causes = archive_.causes();
    const bool meets_cold = !archive_.bucket().cold().empty() && report.note.ends_with("in cold storage");
    if (!is_done && !has_fault && !meets_cold && !causes.dropped_history && !causes.full_spool)
      site_.verdict().Broken("an undo fails without a fault: " + report.note);
    counters_.done += is_done ? 1 : 0;
    counters_.through_spares += is_done && asked_.is_spare() ? 1 : 0;
    CheckKeys(is_done);
  }

 private:
  bool Write(api::WriteRequest request) {
    const auto is_written = std::make_shared<std::optional<bool>>();
    archive_.FindLeader()->node()->ProposeAs(UserClient::Root(), std::move(request), MonotonicTime::max(),
                                             [is_written](const auto& result) { *is_written = result.ok(); });
    while (!is_written->has_value()) site_.RunFor(milliseconds(10));
    return is_written->value_or(false);
  }

  bool DeleteKeys() {
    for (uint64_t left = 2 + site_.Draw(30); left > 0; --left) {
      const auto& [key, value] =
          *keys_.emplace(absl::StrCat(kUndonePrefix, left), std::to_string(site_.Draw(1000))).first;
      if (!Write(api::PutRequest{.key = key, .value = value})) return false;
    }
    auto& [key, value] = *keys_.begin();
    value = "written again";
    return Write(api::DeleteRangeRequest{.key = kUndonePrefix, .range_end = api::PrefixEnd(kUndonePrefix)}) &&
           Write(api::PutRequest{.key = key, .value = value});
  }

  std::optional<UndoReport> Ask(const std::string& query) {
    if (asked_.node() == nullptr && !asked_.is_spare()) return std::nullopt;
    server::HttpRequest request{.method = query.empty() ? "GET" : "POST"};
    CHECK(server::ParseHttpTarget(absl::StrCat(server::kUndoPath, "?job=", job_, query), request));
    const auto body = std::make_shared<std::optional<std::string>>();
    asked_.process()->Command(request, [body](const server::HttpResponse& response) { *body = response.body; });
    for (int i = 0; i < 500 && !body->has_value(); ++i) site_.RunFor(milliseconds(10));
    return server::DecodeUndoReport(body->value_or(""));
  }

  // As server/cli/archive/archive_undo.cc follows a job.
  UndoReport Undo(bool has_fault) {
    server::UndoOrder order{.scope = {.name = kUndonePrefix}, .writes = true};
    int64_t first = 0;
    bool has_begun = false;
    uint64_t polls_to_fault = has_fault ? 1 + site_.Draw(20) : 0;
    for (const MonotonicTime until = site_.now() + seconds(120); site_.now() < until; site_.RunFor(milliseconds(20))) {
      std::string query;
      for (const auto& [name, value] : server::FieldsOfOrder(order)) absl::StrAppend(&query, "&", name, "=", value);
      const std::optional<UndoReport> report = Ask(has_begun ? "" : query);
      if (!report.has_value()) continue;
      if (report->revision != 0) {
        order.revision = report->revision;
        first = report->span.first;
      }
      if (report->state == UndoReport::State::kDone || report->state == UndoReport::State::kFailed) return *report;
      if (site_.world().mutants.undo_is_done_early) return {.state = UndoReport::State::kDone};
      has_begun = report->state == UndoReport::State::kRunning;
      if (!has_begun) {
        ++job_;
        ++counters_.restarted;
        order.resumed = {first};
      }
      if (polls_to_fault > 0 && --polls_to_fault == 0) Strike();
    }
    return {.note = "it does not end"};
  }

  void Strike() {
    archive_.causes().disturbed = true;
    const Site::Machines machines = site_.InOrder();
    const auto runs_job = std::ranges::find(machines, asked_.process()->Server(), &Installation::process);
    Installation& victim = runs_job == machines.end() || site_.OneIn(3) ? *archive_.FindLeader() : **runs_job;
    LOG(INFO) << "== during the undo, a fault on " << victim.name();
    if (site_.OneIn(3)) return victim.process()->HangDisk(milliseconds(site_.Draw(10'000)));
    site_.OneIn(2) ? victim.Kill() : victim.SwitchOff();
    site_.RunFor(milliseconds(site_.Draw(3000)));
    victim.SwitchOn();
  }

  void CheckKeys(bool is_done) {
    const std::shared_ptr<const storage::View> view = site_.leader().process()->storage()->state_machine->view();
    for (const auto& [key, value] : keys_) {
      const api::RangeResult found = view->Range({.key = key}).value();
      if (found.count == 0 && is_done) site_.verdict().Broken("an undo is done, but " + key + " is missing");
      if (found.count != 0 && !found.kvs.chunks().back().ends_with(value))
        site_.verdict().Broken("after an undo, " + key + " has another value");
    }
  }

  Site& site_;
  SiteArchive& archive_;
  UndoCounters& counters_;
  // Few sites have a spare, so it is preferred.
  Installation& asked_ = !site_.spares().empty() && !site_.OneIn(4) ? *site_.spares()[0]
                                                                    : *site_.InOrder()[site_.Draw(site_.all().size())];
  std::map<std::string, std::string> keys_;  // as they must be afterwards
  uint64_t job_ = 1;
};

}  // namespace

void OfferUndo(Site& site, SiteArchive& archive) {
  site.prepare = [&bucket = archive.bucket(), before = site.prepare](Installation& machine) {
    before(machine);
    machine.traits().undo = [&bucket, &machine](SimulatedHost& host) {
      return server::FeatureOptions::Undo{
          .open_bucket = [&](const server::BucketOptions&) { return bucket.Connect(machine.name(), host.running()); },
          .new_worker = [&] { return bucket.MakeWorker(host.NewLoop("undo")); }};
    };
  };
}

void DeleteAndUndo(Site& site, SiteArchive& archive, UndoCounters& counters) {
  UndoOperator(site, archive, counters).Run();
}

}  // namespace regent::sim

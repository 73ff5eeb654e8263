// Logs requests that took too long, as etcd does: "apply request took too long" with the fields took,
// expected-duration, prefix, request, response and error. Values are never logged. A fast request costs no formatting.
//
// The time of a read runs from the call to its result. Writes are applied in turns, and each one is logged with the
// time of its whole turn: it waited that long, whichever request was the cause. At most kLinesPerTurn requests of a
// turn are logged.
//
// Threads: reads from any thread, turns on the apply loop.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "api/service/backend.h"
#include "raft/types.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class SlowRequests {
 public:
  static constexpr size_t kLinesPerTurn = 16;

  SlowRequests(Duration expected, Metrics& metrics) : expected_(expected), metrics_(metrics) {}

  void OnRange(const api::RangeRequest& request, const absl::StatusOr<api::RangeResult>& result, Duration took) {
    if (IsSlow(took)) ReportRange(request, result, took);
  }
  void OnReadTxn(const api::TxnRequest& request, const absl::StatusOr<api::TxnResult>& result, Duration took) {
    if (IsSlow(took)) ReportReadTxn(request, result, took);
  }
  // `answers`: those of the commands in `turn`. `header` returns the header for answers that include a whole one.
  void OnTurn(std::span<const raft::Entry> turn, const std::vector<storage::Answer>& answers,
              absl::FunctionRef<api::Header()> header, Duration took) {
    if (IsSlow(took)) ReportTurn(turn, answers, header(), took);
  }

 private:
  struct Line {
    std::string_view prefix;
    std::string request;
    std::string response;
    absl::Status error;
  };

  bool IsSlow(Duration took) const { return took > expected_; }
  void ReportRange(const api::RangeRequest& request, const absl::StatusOr<api::RangeResult>& result, Duration took);
  void ReportReadTxn(const api::TxnRequest& request, const absl::StatusOr<api::TxnResult>& result, Duration took);
  void ReportTurn(std::span<const raft::Entry> turn, const std::vector<storage::Answer>& answers,
                  const api::Header& header, Duration took);
  void Log(const Line& line, Duration took);

  const Duration expected_;
  Metrics& metrics_;
};

}  // namespace regent::server

#include "server/admin/witness_endpoints.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/admin/await_status.h"
#include "server/admin/control_endpoints.h"
#include "server/admin/describe.h"
#include "server/admin/describe_witness.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/place_bytes.h"
#include "server/base/config/duration.h"
#include "server/base/runtime/printable.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

// A new cluster needs a moment to turn healing on, and a new member to start.
constexpr std::chrono::seconds kWitnessStartTimeout{10};

CommandAnswer NotStarted(const std::string& why) { return {kExitNot, Printable(why) + "\nNothing was changed."}; }

// Empty: there is none.
std::string FindWitnessObstacle(const ClusterStatus& status) {
  if (!status.quorum) return "the cluster has no quorum: " + AdviceText(status);
  if (!status.healing) return "a witness needs healing: run regent set healing=on first";
  if (status.voters_max == 1) return "the cluster may have only one voter: run regent set voters=3 first";
  return "";
}

bool IsSamePlace(const BucketPlace& one, const BucketPlace& other) {
  return one.to == other.to && one.endpoint == other.endpoint;
}

std::string DescribeTested(const storage::WitnessRecord& record, const std::vector<std::string>& names) {
  std::string text =
      "The witness is " + Printable(record.to) + ". It has passed its test on " + ListText(names, "and") + ".";
  if (!DecodePlace(record.access).value_or(BucketPlace()).session_token.empty())
    text += "\nWarning: These credentials have a session token, so they expire. Use an access key that does not.";
  return text;
}

CommandAnswer DescribeStarted(const ClusterStatus& status, std::string text) {
  text +=
      "\nWhile the bucket is unreachable, the failure of either of two machines stops writes. Keep it on neither of "
      "them.\n";
  for (const StatusWarning& warning : DescribeWitness(status).warnings) text += "Warning: " + warning.Line() + "\n";
  if (Voters(status).size() > 2)
    return {kExitDone, text + "The cluster needs no witness while it has more than two voters."};
  if (IsHighlyAvailable(status)) return {kExitDone, text + "The cluster is highly available: either machine may fail."};
  return {status.members.size() == 1 ? kExitDone : kExitNot,
          text + "The cluster is not highly available yet: " + AdviceText(status) + "."};
}

}  // namespace

void WitnessEndpoints::AddTo(Routes& routes) {
  const auto show = [](const HttpRequest& request, const ClusterStatus& status) {
    return AnswerWith(request, status, WitnessStatusPart(status));
  };
  routes.Add({"GET", "/witness/status", HandleWithStatus(control_, loop_, show)});
  for (const auto& [path, run] :
       {std::pair{"/witness/start", &WitnessEndpoints::Start}, {"/witness/stop", &WitnessEndpoints::Stop}}) {
    routes.Add({"POST", path, [this, method = run](const HttpRequest& request, HttpDone done) {
                  absl::StatusOr<std::chrono::nanoseconds> timeout = kWitnessTimeout;
                  if (request.HasQuery("timeout")) timeout = ParseOwnDuration(request.Query("timeout"));
                  if (!timeout.ok())
                    return done(Answer({kExitNoAnswer, Printable(std::string(timeout.status().message()))}));
                  (this->*method)(
                      request.body, *timeout,
                      [done = std::move(done)](const CommandAnswer& answer) mutable { done(Answer(answer)); });
                }});
  }
}

// It has an ID only if the place stays the same.
absl::StatusOr<storage::WitnessRecord> WitnessEndpoints::MakeRecord(const std::string& body) const {
  const std::optional<BucketPlace> given = body.empty() ? BucketPlace() : DecodePlace(body);
  if (!given.has_value()) return absl::InvalidArgumentError("the request has no place: use regent witness start");
  const storage::WitnessRecord running = witness_.record().value_or(storage::WitnessRecord());
  const BucketPlace present = DecodePlace(running.access).value_or(BucketPlace());
  BucketPlace place = *given;
  if (place.to.empty()) {
    const BucketPlace archived = archive_place_();
    place = running.id == 0 || IsSamePlace(archived, present) ? archived : present;
    if (place.to.empty())
      return absl::InvalidArgumentError(
          "the cluster has no archive whose bucket could be used: name one with --to and --credentials");
    for (const auto field :
         {&BucketPlace::access_key_id, &BucketPlace::secret_access_key, &BucketPlace::session_token}) {
      if (!given->access_key_id.empty()) place.*field = *given.*field;
    }
  }
  if (!IsS3(place))
    return absl::InvalidArgumentError(
        place.to +
        " cannot be a witness, because file systems may cache that a file is absent: use --to=s3://BUCKET/PREFIX");
  REGENT_ASSIGN_OR_RETURN(place, CompletePlace(place));
  return storage::WitnessRecord{
      .id = IsSamePlace(place, present) ? running.id : 0, .to = place.to, .access = EncodePlace(place)};
}

// Call it before the setting changes. It also checks out after an error, because the change may have taken effect.
WitnessEndpoints::Done WitnessEndpoints::CheckOutBefore(Done done, uint32_t next_witness) {
  std::optional<storage::WitnessRecord> running = witness_.record();
  if (!running.has_value() || running->id == next_witness) return done;
  return [this, former = *std::move(running), done = std::move(done)](CommandAnswer answer) mutable {
    witness_.CheckOut(former, [to = former.to, answer = std::move(answer),
                               done = std::move(done)](const absl::Status& status) mutable {
      if (!status.ok()) {
        const std::string warning =
            Printable("The witness " + to +
                      " could still choose a machine that starts from an older image, so discard such images. The last "
                      "check-in there has failed, and cannot be repeated: " +
                      std::string(status.message()));
        LOG(WARNING) << warning;
        answer.text += "\nWarning: " + warning;
      }
      done(std::move(answer));
    });
  };
}

void WitnessEndpoints::Start(const std::string& body, Duration timeout, Done done) {
  const auto may_lack_key = [this, body](const ClusterStatus& status) {
    return !status.quorum && Voters(status).size() == 2 && MakeRecord(body).value_or(storage::WitnessRecord()).id != 0;
  };
  const auto is_ready = [may_lack_key](const ClusterStatus& status) {
    return FindWitnessObstacle(status).empty() || may_lack_key(status);
  };
  AwaitStatus(control_, loop_, kWitnessStartTimeout, is_ready,
              [this, body, timeout, may_lack_key, done = std::move(done)](const ClusterStatus& status, bool) mutable {
                const absl::StatusOr<storage::WitnessRecord> record = MakeRecord(body);
                if (!record.ok()) return done({kExitNoAnswer, Printable(std::string(record.status().message()))});
                if (!may_lack_key(status)) return Test(*record, status, timeout, std::move(done));
                *record == witness_.record() ? TestStoredKey(*record, timeout, std::move(done))
                                             : RegainQuorum(*record, timeout, std::move(done));
              });
}

// The stored credentials cannot bring the quorum back, but their refusal may be why it is missing.
void WitnessEndpoints::TestStoredKey(const storage::WitnessRecord& record, Duration timeout, Done done) {
  witness_.Prepare(
      record, {},
      [this, timeout, done = std::move(done)](const absl::StatusOr<storage::WitnessRecord>& tested) mutable {
        if (!tested.ok()) return done(NotStarted(std::string(tested.status().message())));
        const auto is_ready = [](const ClusterStatus& status) { return FindWitnessObstacle(status).empty(); };
        AwaitStatus(control_, loop_, kWitnessStartTimeout, is_ready,
                    [this, record = *tested, timeout, done = std::move(done)](
                        const ClusterStatus& status, bool) mutable { Test(record, status, timeout, std::move(done)); });
      });
}

void WitnessEndpoints::RegainQuorum(const storage::WitnessRecord& record, Duration timeout, Done done) {
  witness_.Prepare(
      record, {},
      [this, timeout, done = std::move(done)](const absl::StatusOr<storage::WitnessRecord>& tested) mutable {
        if (!tested.ok()) return done(NotStarted(std::string(tested.status().message())));
        witness_.UseUnstored(*tested);
        AwaitStatus(
            control_, loop_, timeout, [](const ClusterStatus& status) { return status.quorum; },
            [this, record = *tested, timeout, done = std::move(done)](const ClusterStatus& status,
                                                                      bool has_quorum) mutable {
              if (has_quorum)
                return Begin(record, DescribeTested(record, {NameOf(status, status.member_id)}), timeout,
                             std::move(done));
              done({kExitNot,
                    "This node uses the new credentials until it restarts, but the cluster still has no quorum: " +
                        AdviceText(status) + ".\nThen run the command again, so that the cluster stores them."});
            });
      });
}

void WitnessEndpoints::Test(const storage::WitnessRecord& record, const ClusterStatus& status, Duration timeout,
                            Done done) {
  if (const std::string obstacle = FindWitnessObstacle(status); !obstacle.empty()) return done(NotStarted(obstacle));
  std::vector<uint64_t> others;
  std::vector<std::string> names;
  for (const MemberStatus& member : status.members) {
    if (Responds(member)) names.push_back(NameOf(status, member.id));
    if (Responds(member) && member.id != status.member_id) others.push_back(member.id);
  }
  const std::string text = DescribeTested(record, names);
  witness_.Prepare(
      record, std::move(others),
      [this, text, timeout, done = std::move(done)](const absl::StatusOr<storage::WitnessRecord>& tested) mutable {
        tested.ok() ? Begin(*tested, text, timeout, CheckOutBefore(std::move(done), tested->id))
                    : done(NotStarted(std::string(tested.status().message())));
      });
}

void WitnessEndpoints::Begin(const storage::WitnessRecord& record, const std::string& text, Duration timeout,
                             Done done) {
  control_.ChangeSetting(
      {api::kWitnessSetting, storage::EncodeWitnessRecord(record)},
      [this, text, timeout, done = std::move(done)](const absl::Status& stored) mutable {
        if (!stored.ok())
          return done({kExitNot, "the witness may not have started: " + Printable(std::string(stored.message())) +
                                     "\nRun the command again."});
        const auto is_over = [](const ClusterStatus& status) {
          return IsHighlyAvailable(status) || status.members.size() == 1 || Voters(status).size() > 2 ||
                 std::ranges::count_if(status.members,
                                       [](const MemberStatus& one) { return Responds(one) || !one.lost; }) < 2;
        };
        AwaitStatus(control_, loop_, timeout, is_over,
                    [text, done = std::move(done)](const ClusterStatus& status, bool) mutable {
                      done(DescribeStarted(status, text));
                    });
      });
}

void WitnessEndpoints::Stop(const std::string& /*body*/, Duration timeout, Done done) {
  AwaitQuorum(control_, loop_, std::move(done), [this, timeout](const ClusterStatus& before, Done answer) {
    if (!before.expected_witness.empty()) {
      return control_.ChangeSetting({storage::kExpectWitnessSetting, ""}, [this, timeout, answer = std::move(answer)](
                                                                              const absl::Status& removed) mutable {
        if (removed.ok()) return Stop("", timeout, std::move(answer));
        answer({kExitNot, "cannot stop the witness: " + Printable(std::string(removed.message()))});
      });
    }
    if (!before.witness.has_value()) return answer({kExitDone, "The cluster has no witness."});
    answer = CheckOutBefore(std::move(answer), /*next_witness=*/0);
    control_.ChangeSetting(
        {api::kWitnessSetting, ""},
        [this, timeout, to = before.witness->to, answer = std::move(answer)](const absl::Status& removed) mutable {
          if (!removed.ok())
            return answer({kExitNot, "the witness may not have stopped: " + Printable(std::string(removed.message()))});
          const auto is_over = [](const ClusterStatus& status) { return status.quorum && !status.has_pact; };
          AwaitStatus(control_, loop_, timeout, is_over,
                      [to, answer = std::move(answer)](const ClusterStatus& status, bool holds) mutable {
                        std::string text = "The witness is stopped. Its objects stay in " + Printable(to) + ".";
                        if (!IsHighlyAvailable(status))
                          text += "\nThe cluster is not highly available: " + AdviceText(status) + ".";
                        answer({holds ? kExitDone : kExitNot, std::move(text)});
                      });
        });
  });
}

}  // namespace regent::server

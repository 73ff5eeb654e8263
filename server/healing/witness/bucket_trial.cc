#include "server/healing/witness/bucket_trial.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "server/core/membership/find_member.h"
#include "server/healing/witness/objects.h"

namespace regent::server {
namespace {

// For the answer of another member that stays connected. Its requests may be slow, and may be retried.
constexpr Duration kProbeTimeout = std::chrono::minutes(1);

absl::StatusOr<std::string> AttemptProbe(storage::Bucket& bucket, const BucketProbe& probe) {
  const std::string name = TrialName(probe.object);
  if (probe.kind == BucketProbe::Kind::kGet) return bucket.Get(name, kWitnessObjectBytesMax);
  REGENT_RETURN_IF_ERROR(probe.kind == BucketProbe::Kind::kPut ? bucket.Put(name, probe.bytes) : bucket.Delete(name));
  if (probe.kind == BucketProbe::Kind::kPut)
    REGENT_RETURN_IF_ERROR(bucket.List(name, "", 1).status());  // a check-in may need to list objects, too (check_in.h)
  return "";
}

ProbeAnswer SendProbe(storage::Bucket& bucket, const BucketProbe& probe) {
  const absl::StatusOr<std::string> result = AttemptProbe(bucket, probe);
  if (result.ok() || absl::IsNotFound(result.status())) return {probe.number, false, result.value_or("")};
  return {probe.number, true, std::string(result.status().message())};
}

}  // namespace

std::shared_ptr<storage::Bucket> BucketLine::Open(const std::string& access) {
  if (loop_ == nullptr) loop_ = options_.witness.new_loop(name_);
  if (buckets_.empty() || access != access_) {
    access_ = access;
    std::erase_if(buckets_, [](const std::shared_ptr<RetryingBucket>& bucket) { return bucket.use_count() == 1; });
    const RetryRules rules{.first_timeout = 2 * options_.election_timeout,
                           .timeout_until_answer = kFirstAnswerAwaited * options_.election_timeout,
                           .retries = 3,
                           .now = [this] { return home_.Now(); },
                           .is_abandoned = [this] { return is_interrupted_.load(); }};
    buckets_.push_back(std::make_shared<RetryingBucket>(options_.witness.open_bucket(access), rules));
  }
  return buckets_.back();
}

void BucketLine::Stop() {
  for (const std::shared_ptr<RetryingBucket>& bucket : buckets_) bucket->Cancel();
  if (loop_ != nullptr) loop_->Stop();
}

BucketTrial::BucketTrial(const Replica& replica, const Directory& directory, uint64_t seed)
    : replica_(replica),
      directory_(directory),
      self_{replica.options.member_id},
      random_(seed),
      line_(replica.options, replica.seams.raft_loop, "witness-test") {}

void BucketTrial::Run(const std::string& access, std::vector<raft::NodeId> others, Done done) {
  if (others.empty()) others = {self_};
  Trial trial{.steps = {}, .done = std::move(done)};
  for (const raft::NodeId other : others) {
    AddSteps(access, other, self_, trial);
    if (other != self_) AddSteps(access, self_, other, trial);
  }
  Continue(std::move(trial));
}

void BucketTrial::AddSteps(const std::string& access, raft::NodeId writer, raft::NodeId reader, Trial& trial) {
  const uint64_t object = random_.Next();
  const auto add = [&](raft::NodeId member, BucketProbe::Kind kind, const char* bytes) {
    trial.steps.push_back({member, writer, {random_.Next(), kind, access, object, bytes}});
  };
  add(reader, BucketProbe::Kind::kGet, "");
  for (const char* version :
       {"Regent tests this bucket.\n", "Regent has tested this bucket. This object may be deleted.\n"}) {
    add(writer, BucketProbe::Kind::kPut, version);
    add(reader, BucketProbe::Kind::kGet, version);
  }
  add(writer, BucketProbe::Kind::kDelete, "");
}

void BucketTrial::Continue(Trial trial) {
  if (trial.steps.empty()) return trial.done(absl::OkStatus());
  const Step step = trial.steps.front();
  waiting_.emplace(step.probe.number, std::move(trial));
  if (step.member == self_) return Answer(self_, step.probe);
  static_cast<void>(replica_.seams.transport.Tell(step.member, step.probe));
  AwaitAnswer(step, replica_.seams.raft_loop.Now());
}

// A probe or its answer is lost with the connection.
void BucketTrial::AwaitAnswer(const Step& step, MonotonicTime asked_at) {
  replica_.seams.raft_loop.PostAfter(replica_.options.election_timeout, [this, step, asked_at] {
    if (!waiting_.contains(step.probe.number)) return;
    const bool is_connected =
        replica_.seams.transport.ConnectedSince(step.member).value_or(MonotonicTime::max()) <= asked_at;
    if (is_connected && replica_.seams.raft_loop.Now() - asked_at < kProbeTimeout) return AwaitAnswer(step, asked_at);
    OnAnswer({step.probe.number, true, "it does not answer: check that it runs, and try again"});
  });
}

void BucketTrial::OnNote(raft::NodeId from, const PeerNote& note) {
  if (const auto* probe = std::get_if<BucketProbe>(&note)) Answer(from, *probe);
  if (const auto* answer = std::get_if<ProbeAnswer>(&note)) OnAnswer(*answer);
}

void BucketTrial::Answer(raft::NodeId to, const BucketProbe& probe) {
  line_.Run(
      probe.access, [probe](storage::Bucket& bucket) { return SendProbe(bucket, probe); },
      [this, to](const ProbeAnswer& answer) {
        to == self_ ? OnAnswer(answer) : static_cast<void>(replica_.seams.transport.Tell(to, answer));
      });
}

void BucketTrial::OnAnswer(const ProbeAnswer& answer) {
  auto waited = waiting_.extract(answer.number);
  if (waited.empty()) return;
  Trial& trial = waited.mapped();
  if (absl::Status evaluated = Evaluate(trial.steps.front(), answer); !evaluated.ok())
    return trial.done(std::move(evaluated));
  trial.steps.pop_front();
  Continue(std::move(trial));
}

// The witness needs no right to delete.
absl::Status BucketTrial::Evaluate(const Step& step, const ProbeAnswer& answer) const {
  if (step.probe.kind == BucketProbe::Kind::kDelete) return absl::OkStatus();
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  const std::string name = NameOf(cluster->members, step.member.value);
  if (answer.has_failed) return absl::UnavailableError(name + " cannot use the bucket: " + answer.text);
  if (step.probe.kind == BucketProbe::Kind::kPut || answer.text == step.probe.bytes) return absl::OkStatus();
  if (step.probe.bytes.empty())
    return absl::FailedPreconditionError(
        name + " gets an object that does not exist: check that the endpoint is the S3 API, not a web console");
  return absl::FailedPreconditionError(name + " does not see at once what " +
                                       NameOf(cluster->members, step.writer.value) +
                                       " has put into the bucket: check that the endpoint leads both to the same "
                                       "storage, and that no cache or replica answers");
}

}  // namespace regent::server

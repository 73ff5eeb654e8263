#include "server/features/move/source_link.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "api/service/guard.h"
#include "server/transport/forward/attempt_rules.h"

namespace regent::server {
namespace {

constexpr Duration kProbeEvery = std::chrono::seconds(1);
constexpr Duration kProbeTimeout = std::chrono::seconds(2);
constexpr Duration kLoginTimeout = std::chrono::seconds(5);
constexpr int kFailuresOfHang = 2;

// Takes the messages of a stream.
class StreamReceiver final : public api::Call {
 public:
  explicit StreamReceiver(SourceLink::Receiver receiver) : receiver_(std::move(receiver)) {}

  std::optional<std::string_view> Metadata(std::string_view) const override { return std::nullopt; }
  MonotonicTime deadline() const override { return MonotonicTime::max(); }
  void Send(api::WireMessage message) override { receiver_.on_message(JoinPieces(std::move(message))); }
  void Finish(absl::Status status) override { receiver_.on_end(std::move(status)); }
  size_t unsent_bytes() const override { return 0; }
  bool MustWait(Bulk) override { return receiver_.is_full(); }

 private:
  SourceLink::Receiver receiver_;
};

// A stream on a member without a leader would stay silent for ever.
CallHeader HeaderOnSource(const MoveOptions& options, const char* path, MonotonicTime deadline,
                          const std::string& token) {
  CallHeader header{path, deadline};
  header.metadata.emplace_back("client-api-version", api::ApiVersionOfMove(options.own_cluster_id));
  if (deadline == MonotonicTime::max()) header.metadata.emplace_back("hasleader", "true");
  if (!token.empty()) header.metadata.emplace_back("token", token);
  return header;
}

// Older versions of etcd give the last one another code and prefix.
bool IsAboutToken(const absl::Status& status) {
  if (status.ok()) return false;
  return status == api::ErrInvalidAuthToken() || status == api::ErrUserEmpty() || status == api::ErrAuthOldRevision() ||
         status.message() == "auth: revision in header is old";
}

}  // namespace

SourceLink::SourceLink(storage::MoveSource source, const MoveOptions& options, const Loop& clock, uint64_t preferred)
    : source_(std::move(source)),
      clock_(clock),
      options_(options),
      preferred_(preferred % (std::max<size_t>(size(), 2) - 1)),
      health_(source_.urls.size()),
      chosen_(preferred_),
      tokens_(source_.urls.size(), source_.user.empty() ? std::optional<std::string>("") : std::nullopt),
      awaiting_login_(source_.urls.size()) {
  for (const std::string& url : source_.urls) channels_.push_back(options.open_channel(url, source_));
}

std::shared_ptr<Channel> SourceLink::channel(size_t member) {
  const MutexLock lock(mutex_);
  return channels_[member];
}

void SourceLink::Probe() {
  const MonotonicTime now = clock_.Now();
  for (size_t member = 0; member < size(); ++member) {
    bool is_due = false, is_silent = false;
    {
      const MutexLock lock(mutex_);
      Health& health = health_[member];
      is_silent = HasFailed({health.asked_at, channels_[member]->heard(), kProbeTimeout / 2}, now);
      if (is_silent) health.asked_at.reset();
      is_due = now >= health.probe_at;
      if (is_due) health.probe_at = MonotonicTime::max();
      if (is_due) health.asked_at = now;
    }
    if (is_silent) TryNewChannel(member);
    if (!is_due) continue;
    Ask(member, NoKeyOnSource(), now + kProbeTimeout,
        [self = shared_from_this(), member, now](const auto& read) { self->OnProbed(member, now, read.status()); });
  }
}

// The name may have a new address, while nothing closes the former connection. The calls on that end by themselves.
void SourceLink::TryNewChannel(size_t member) {
  const std::shared_ptr<Channel> former = channel(member), fresh = options_.open_channel(source_.urls[member], source_);
  const SourceRequest<api::RangeResult> read = NoKeyOnSource();
  auto done = [self = shared_from_this(), member, former, fresh, heard = former->heard()](const auto& answer) {
    const bool is_ours =
        answer.ok() && (self->source_.cluster_id == 0 || ClusterIdIn(JoinPieces(*answer)) == self->source_.cluster_id);
    if (!is_ours || former->heard() != heard) return;
    if (const MutexLock lock(self->mutex_); self->channels_[member] == former) self->channels_[member] = fresh;
    former->Abort(Channel::Calls::kStreams);
  };
  std::string token;
  if (const MutexLock lock(mutex_); tokens_[member].has_value()) token = *tokens_[member];
  fresh->Unary(HeaderOnSource(options_, read.path, clock_.Now() + kProbeTimeout, token), read.message, std::move(done));
}

void SourceLink::OnProbed(size_t member, MonotonicTime asked_at, const absl::Status& status) {
  bool hangs = false;
  {
    const MutexLock lock(mutex_);
    Health& health = health_[member];
    // The answer may only have waited behind a large response.
    if (absl::IsDeadlineExceeded(status) && health.last.ok() &&
        !HasFailed({asked_at, channels_[member]->heard(), kProbeTimeout / 2}, clock_.Now())) {
      health.probe_at = clock_.Now();
      return;
    }
    if (member == preferred_ && status.ok()) chosen_ = member;
    const bool is_slow = absl::IsDeadlineExceeded(status) || absl::IsUnavailable(status);
    health = {.last = status,
              .failures = status.ok() ? 0 : std::min(health.failures + 1, kFailuresOfHang),
              .is_ours = status.ok() || (health.is_ours && is_slow && channels_[member]->is_connected()),
              .probe_at = clock_.Now() + (status.ok() || !is_slow ? kProbeEvery : Duration::zero())};
    // A token names a log index. A restored member does not refuse it, but waits for that index.
    if (is_slow && !source_.user.empty()) tokens_[member].reset();
    hangs = health.failures == kFailuresOfHang &&
            std::ranges::any_of(health_, [](const Health& one) { return one.last.ok(); });
  }
  if (hangs) channel(member)->Abort(Channel::Calls::kAll);
}

// A source that is overloaded fails all probes, and must still get the calls.
absl::StatusOr<size_t> SourceLink::Choose() {
  for (const bool must_be_sound : {true, false}) {
    const MutexLock lock(mutex_);
    for (size_t i = 0; i < size(); ++i) {
      const size_t member = (chosen_ + i) % size();
      if ((must_be_sound ? health_[member].last.ok() : health_[member].is_ours) && channels_[member]->is_connected())
        return chosen_ = member;
    }
  }
  const std::string causes = absl::StrJoin(Failures(), "; ");
  return absl::UnavailableError(
      absl::StrCat("no member of ", source_.name(), " answers", causes.empty() ? " yet" : ": ", causes));
}

absl::Status SourceLink::FailureOf(size_t member) {
  const MutexLock lock(mutex_);
  return health_[member].failures > 0 ? health_[member].last : absl::OkStatus();
}

std::vector<std::string> SourceLink::Failures() {
  std::vector<std::string> failures;
  for (size_t member = 0; member < size(); ++member) {
    if (const absl::Status failure = FailureOf(member); !failure.ok())
      failures.push_back(absl::StrCat(source_.urls[member], ": ", failure.message()));
  }
  return failures;
}

bool SourceLink::HasSoundMember() {
  const MutexLock lock(mutex_);
  return std::ranges::any_of(health_, [](const Health& one) { return one.last.ok(); });
}

void SourceLink::EndStreams() {
  for (size_t member = 0; member < size(); ++member) channel(member)->Abort(Channel::Calls::kStreams);
}

std::unique_ptr<api::StreamHandler> SourceLink::Open(size_t member, const char* path, Receiver receiver) {
  std::string token;
  {
    const MutexLock lock(mutex_);
    token = tokens_[member].value_or("");
  }
  return channel(member)->Stream(HeaderOnSource(options_, path, MonotonicTime::max(), token),
                                 std::make_shared<StreamReceiver>(std::move(receiver)));
}

void SourceLink::SendAsUser(const std::shared_ptr<Question>& question) {
  const size_t member = question->member;
  std::optional<std::string> token;
  {
    const MutexLock lock(mutex_);
    token = tokens_[member];
    if (!token.has_value()) awaiting_login_[member].push_back(question);
    if (!token.has_value() && awaiting_login_[member].size() > 1) return;
  }
  if (!token.has_value()) return LogIn(member);
  Send(*question, *token, [self = shared_from_this(), question, token](absl::StatusOr<std::string> response) {
    if (!IsAboutToken(response.status()) || std::exchange(question->is_repeated, true))
      return question->done(std::move(response));
    if (const MutexLock lock(self->mutex_); self->tokens_[question->member] == token && !self->source_.user.empty())
      self->tokens_[question->member].reset();
    self->SendAsUser(question);
  });
}

void SourceLink::LogIn(size_t member) {
  const SourceRequest<std::string> login = LoginOnSource(source_.user, source_.password);
  auto done = [self = shared_from_this(), member, decode = login.decode](const absl::StatusOr<std::string>& response) {
    absl::StatusOr<std::string> token = response.ok() ? decode(*response) : response;
    if (token.status() == api::ErrAuthNotEnabled()) token = "";
    // gRPC would end the process for such metadata.
    if (token.ok() && !std::ranges::all_of(*token, absl::ascii_isgraph))
      token = absl::DataLossError("its token is malformed");
    std::vector<std::shared_ptr<Question>> waiting;
    {
      const MutexLock lock(self->mutex_);
      if (token.ok()) self->tokens_[member] = *token;
      waiting.swap(self->awaiting_login_[member]);
    }
    for (const auto& question : waiting) token.ok() ? self->SendAsUser(question) : question->done(token.status());
  };
  Send({member, login.path, std::make_shared<const std::string>(login.message), clock_.Now() + kLoginTimeout, nullptr},
       "", std::move(done));
}

void SourceLink::Send(const Question& question, const std::string& token, api::Done<std::string> done) {
  auto on_end = [expected = source_.cluster_id,
                 done = std::move(done)](absl::StatusOr<api::WireMessage> pieces) mutable {
    if (!pieces.ok()) return done(pieces.status());
    std::string response = JoinPieces(*std::move(pieces));
    if (const uint64_t id = ClusterIdIn(response); expected != 0 && id != 0 && id != expected) {
      return done(absl::FailedPreconditionError(
          absl::StrCat("it belongs to the cluster ", Hexadecimal(id), ", not to ", Hexadecimal(expected))));
    }
    done(std::move(response));
  };
  CallHeader header = HeaderOnSource(options_, question.path, question.deadline, token);
  if (!question.client.has_value()) {
    channel(question.member)->Unary(header, *question.message, std::move(on_end));
    return;
  }
  Upstream& upstream = *options_.upstream;
  const auto [client, shape, writes] = *question.client;
  using enum Upstream::Response;
  const size_t turn = shape == 0 ? 0 : upstream.TurnBytes(shape, writes ? kOfWrite : kUnlimited);
  if (turn != 0 && client != nullptr) header.deadline = std::min(client->deadline(), header.deadline + kTransferTime);
  upstream.Start({.channel = channel(question.member),
                  .header = std::move(header),
                  .request = question.message,
                  .client = client,
                  .shape = shape,
                  .turn_bytes = turn},
                 [on_end = std::move(on_end)](Upstream::Fate, absl::StatusOr<api::WireMessage> pieces) mutable {
                   on_end(std::move(pieces));
                 });
}

}  // namespace regent::server

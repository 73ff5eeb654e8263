#include "server/move/source_link.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"

namespace regent::server {
namespace {

constexpr Duration kProbeEvery = std::chrono::seconds(1);
constexpr Duration kProbePatience = std::chrono::seconds(2);
constexpr Duration kLoginPatience = std::chrono::seconds(5);
constexpr int kFailuresOfHang = 2;

class CallOnSource final : public api::Call {
 public:
  CallOnSource(std::string token, MonotonicTime deadline, SourceLink::Receiver receiver)
      : token_(std::move(token)), deadline_(deadline), receiver_(std::move(receiver)) {}

  // A stream on a member without a leader would stay silent for ever.
  std::optional<std::string_view> Metadata(std::string_view key) const override {
    if (key == "hasleader" && deadline_ == MonotonicTime::max()) return "true";
    return key == "token" && !token_.empty() ? std::optional<std::string_view>(token_) : std::nullopt;
  }
  MonotonicTime deadline() const override { return deadline_; }
  void Send(api::WireMessage message) override {
    std::string whole;
    whole.reserve(api::SizeBytes(message));
    for (api::SharedBytes& piece : message) whole += *std::exchange(piece, nullptr);
    receiver_.on_message(std::move(whole));
  }
  void Finish(absl::Status status) override { receiver_.on_end(std::move(status)); }
  size_t unsent_bytes() const override { return 0; }
  bool MustWait(Bulk) override { return receiver_.is_full(); }

 private:
  const std::string token_;
  const MonotonicTime deadline_;
  SourceLink::Receiver receiver_;
};

// Older versions of etcd give the last one another code and prefix.
bool IsAboutToken(const absl::Status& status) {
  if (status.ok()) return false;
  return status == api::ErrInvalidAuthToken() || status == api::ErrUserEmpty() || status == api::ErrAuthOldRevision() ||
         status.message() == "auth: revision in header is old";
}

}  // namespace

SourceLink::SourceLink(storage::MoveSource source, const MoveOptions& options, const Loop& clock)
    : source_(std::move(source)),
      clock_(clock),
      health_(source_.urls.size()),
      tokens_(source_.urls.size(), source_.user.empty() ? std::optional<std::string>("") : std::nullopt),
      awaiting_login_(source_.urls.size()) {
  for (const std::string& url : source_.urls) channels_.push_back(options.open_channel(url, source_));
}

void SourceLink::Probe() {
  for (size_t member = 0; member < size(); ++member) {
    {
      const MutexLock lock(mutex_);
      if (clock_.Now() < health_[member].probe_at) continue;
      health_[member].probe_at = MonotonicTime::max();
    }
    Ask(member, NoKeyOnSource(), clock_.Now() + kProbePatience,
        [self = shared_from_this(), member](const auto& read) { self->OnProbed(member, read.status()); });
  }
}

void SourceLink::OnProbed(size_t member, const absl::Status& status) {
  bool hangs = false;
  {
    const MutexLock lock(mutex_);
    Health& health = health_[member];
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
  if (hangs) channels_[member]->Abort(SourceChannel::Calls::kAll);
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
  for (const std::shared_ptr<SourceChannel>& channel : channels_) channel->Abort(SourceChannel::Calls::kStreams);
}

std::unique_ptr<api::StreamHandler> SourceLink::Open(size_t member, const char* path, Receiver receiver) {
  std::string token;
  {
    const MutexLock lock(mutex_);
    token = tokens_[member].value_or("");
  }
  return channels_[member]->Stream(path,
                                   std::make_shared<CallOnSource>(token, MonotonicTime::max(), std::move(receiver)));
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
  Send({member, login.path, login.message, clock_.Now() + kLoginPatience, nullptr}, "", std::move(done));
}

void SourceLink::Send(const Question& question, const std::string& token, api::Done<std::string> done) {
  const auto response = std::make_shared<std::string>();
  auto on_end = [response, expected = source_.cluster_id, done = std::move(done)](const absl::Status& status) mutable {
    if (!status.ok()) return done(status);
    if (const uint64_t id = ClusterIdIn(*response); expected != 0 && id != 0 && id != expected) {
      return done(absl::FailedPreconditionError(
          absl::StrCat("it belongs to the cluster ", Hexadecimal(id), ", not to ", Hexadecimal(expected))));
    }
    done(std::move(*response));
  };
  Receiver receiver{.on_message = [response](std::string bytes) { *response = std::move(bytes); },
                    .on_end = std::move(on_end)};
  channels_[question.member]->Unary(
      question.path, std::make_shared<CallOnSource>(token, question.deadline, std::move(receiver)), question.message);
}

}  // namespace regent::server

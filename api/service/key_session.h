// The base of the calls of the services Lock and Election, which consist of several reads, writes and watches with the
// caller's permissions.
//
// All these calls are registered as streams, because only a stream learns that its client has gone. The steps of a call
// run one at a time (serial.h), on whichever thread delivers a result.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/contract/wire.h"
#include "api/service/serial.h"
#include "api/service/service_context.h"

namespace regent::api {

// An encoded mvccpb.KeyValue, with the fields that the services need.
struct SessionKey {
  std::string encoded;
  std::string key;
  std::string value;
  Revision create_revision;
  Revision mod_revision;
};
std::optional<SessionKey> FirstKeyOf(const RangeResult& result);

// The range that finds the oldest key of a lock or an election: the holder.
RangeRequest HolderOf(std::string_view name);
// A transaction for the case that `key` was created at `revision`; 0: that it does not exist.
TxnRequest IfCreatedAt(const std::string& key, Revision revision, RequestOp then);

class KeySession : public std::enable_shared_from_this<KeySession> {
 public:
  KeySession(ServiceContext& context, std::shared_ptr<Call> call) : context_(context), call_(std::move(call)) {}
  virtual ~KeySession() = default;

  // For SharedHandler.
  void OnMessage(std::string_view message);
  void OnHalfClose();
  void OnSent();
  void OnDone();

  // Fails the call with ErrStopped. From any thread.
  void Abort();

 protected:
  struct Change {
    EventType type = EventType::kPut;
    SessionKey key;
  };

  // Starts the call with the client's message.
  virtual void Begin(std::string_view request) = 0;
  // The call has failed, or its client has gone, and no step is in progress.
  virtual void OnGivenUp() {}
  // Changes of the watched keys, up to `revision`. If `changes` is empty, a compaction or a live move has ended the watch.
  virtual void OnChanges(Revision /*revision*/, const std::vector<Change>& /*changes*/) {}

  // After an error, these fail the call and do not run `then`. It also does not run if the client has gone, except after
  // a write, whose effect the call may have to undo.
  void Read(RangeRequest request, absl::AnyInvocable<void(const RangeResult&)> then);
  void Write(WriteRequest request, absl::AnyInvocable<void(const WriteResult&)> then);
  // Passes on `lease`. In place of 0, it grants one for a minute, as etcd does.
  void WithLease(LeaseId lease, absl::AnyInvocable<void(LeaseId)> then);

  // Replaces the previous watch. REQUIRES: a Read of these keys has succeeded.
  void Watch(std::string key, std::string range_end, Revision from);
  void EndWatch();
  // For a stream: ends it with the cluster's leader, if the client has asked for that.
  void BindToLeader();

  // `fields` follow the header.
  void Send(Revision revision, std::string_view fields);
  void Reply(Revision revision, std::string_view fields = {});
  virtual void Refuse(const absl::Status& status);

  ServiceContext& context() const { return context_; }
  const Identity& caller() const { return caller_; }  // of the last write
  bool has_ended() const { return has_ended_; }
  void End(const absl::Status& status);

 private:
  class Sink;

  void GiveUp();

  ServiceContext& context_;
  const std::shared_ptr<Call> call_;
  Serial serial_;
  Identity caller_;
  std::optional<LeaderBoundStreams::Registration> leader_bound_;
  std::unique_ptr<WatchStream> watch_;
  uint64_t watch_number_ = 0;  // messages of earlier watches are ignored
  int failed_watches_ = 0;     // in a row, before their first message
  bool has_request_ = false;
  bool is_writing_ = false;
  bool has_ended_ = false;
};

template <typename Session>
Method SessionMethod(ServiceContext& context, const std::string& path) {
  const auto open = [&context](std::shared_ptr<Call> call) -> std::unique_ptr<StreamHandler> {
    return std::make_unique<SharedHandler<KeySession>>(std::make_shared<Session>(context, std::move(call)));
  };
  return {.path = path, .kind = Method::Kind::kStream, .unary = nullptr, .stream = open};
}

}  // namespace regent::api

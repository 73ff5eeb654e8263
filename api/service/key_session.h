// The base class for the calls of etcd's Lock and Election services (lock_service.h). Unlike other calls, such a call
// consists of several steps: reads, writes and watches of keys, all with the caller's permissions. A KeySession is one
// call. A subclass implements Begin, chains its steps through callbacks, and finishes with Reply or Refuse.
//
// All these calls are registered as streams, because only a stream learns that its client has disconnected. The steps
// of a call run one at a time (serial.h), on whichever thread delivers a result.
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
std::optional<SessionKey> FirstKeyOf(const RangeResult& result);  // nullopt: the result has no key

// Returns the request that finds the holder of the lock or election `name`: the oldest key with the prefix `name`/.
RangeRequest HolderOf(std::string_view name);
// Returns a transaction that runs `then` only if `key` has the create revision `revision`; 0: if `key` does not exist.
TxnRequest IfCreatedAt(const std::string& key, Revision revision, RequestOp then);

class KeySession : public std::enable_shared_from_this<KeySession> {
 public:
  KeySession(ServiceContext& context, std::shared_ptr<Call> call) : context_(context), call_(std::move(call)) {}
  virtual ~KeySession() = default;

  // The events of api::StreamHandler, which a SharedHandler passes on.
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
  // Called when the call has failed or its client has disconnected, and no write is in progress. Undo the call's
  // effects here.
  virtual void OnGivenUp() {}
  // Receives the changes of the watched keys, up to `revision`. If `changes` is empty, the watch has ended, because of
  // a compaction or the switch in a live migration from etcd; read the keys again.
  virtual void OnChanges(Revision /*revision*/, const std::vector<Change>& /*changes*/) {}

  // Read and Write pass their result to `then`. After an error, they fail the call instead. If the client has
  // disconnected, `then` runs only after a write, whose effect the call may have to undo.
  void Read(RangeRequest request, absl::AnyInvocable<void(const RangeResult&)> then);
  void Write(WriteRequest request, absl::AnyInvocable<void(const WriteResult&)> then);
  // Calls `then` with `lease`. If `lease` is 0, first grants a lease of one minute, as etcd does.
  void WithLease(LeaseId lease, absl::AnyInvocable<void(LeaseId)> then);

  // Sends the changes since `from` to OnChanges, and ends the previous watch.
  // REQUIRES: a Read of these keys has succeeded, because Watch checks no permission.
  void Watch(std::string key, std::string range_end, Revision from);
  void EndWatch();
  // Makes a streaming call fail when the cluster loses its leader, if the client's metadata requires a leader.
  void BindToLeader();

  // Sends one response: a header with `revision`, followed by the encoded protobuf `fields`.
  void Send(Revision revision, std::string_view fields);
  void Reply(Revision revision, std::string_view fields = {});  // like Send, and then ends the call with OK
  // Fails the call and leads to OnGivenUp. As in etcd, most errors reach the client with the code Unknown.
  virtual void Refuse(const absl::Status& status);

  ServiceContext& context() const { return context_; }
  const Identity& caller() const { return caller_; }  // the identity with which the last write was made
  bool has_ended() const { return has_ended_; }
  void End(const absl::Status& status);  // ends the call with exactly this status, and without OnGivenUp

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
  int failed_watches_ = 0;     // consecutive watches that ended before their first message
  bool has_request_ = false;
  bool is_writing_ = false;
  bool has_ended_ = false;
};

// Returns the gRPC method at `path`, which creates a `Session`, a subclass of KeySession, for each call.
template <typename Session>
Method SessionMethod(ServiceContext& context, const std::string& path) {
  const auto open = [&context](std::shared_ptr<Call> call) -> std::unique_ptr<StreamHandler> {
    return std::make_unique<SharedHandler<KeySession>>(std::make_shared<Session>(context, std::move(call)));
  };
  return {.path = path, .kind = Method::Kind::kStream, .unary = nullptr, .stream = open};
}

}  // namespace regent::api

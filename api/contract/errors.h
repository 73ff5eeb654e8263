// Every error that a client can see, defined once, with etcd's exact code and text. Clients compare the text, so
// changing a word breaks them.
//
// Errors marked "Unknown on the wire" carry gRPC code Unknown because etcd's servers send them so, even where etcd's
// own list (rpctypes) names a better code (ErrTooManyRequests, ErrMemberNotEnoughStarted).
//
// After these errors a write may have taken effect: ErrTimeout, ErrTimeoutDueToLeaderFail,
// ErrTimeoutDueToConnectionLost, ErrTimeoutWaitAppliedIndex, ErrLeaderChanged, ErrStopped, ErrCallCanceled,
// ErrCallDeadlineExceeded, and ErrNoSpace (if the write was already in the log when the quota ran out). After all other
// errors, nothing was written.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace regent::api {

// Keys, transactions, revisions.
absl::Status ErrEmptyKey();
absl::Status ErrKeyNotFound();
absl::Status ErrValueProvided();
absl::Status ErrLeaseProvided();
absl::Status ErrTooManyOps();
absl::Status ErrDuplicateKey();
absl::Status ErrInvalidClientApiVersion();
absl::Status ErrInvalidSortOption();
absl::Status ErrCompacted();
absl::Status ErrFutureRevision();
absl::Status ErrNoSpace();
absl::Status ErrRequestTooLarge();
absl::Status ErrTooManyRequests();  // Unknown on the wire

// Leases and watches.
absl::Status ErrLeaseNotFound();
absl::Status ErrLeaseExists();
absl::Status ErrLeaseTtlTooLarge();
absl::Status ErrWatchCanceled();

// Members.
absl::Status ErrMemberExists();
absl::Status ErrPeerUrlExists();
absl::Status ErrMemberNotEnoughStarted();  // Unknown on the wire
absl::Status ErrMemberBadUrls();
absl::Status ErrMemberNotFound();
absl::Status ErrMemberNotLearner();
absl::Status ErrLearnerNotReady();
absl::Status ErrTooManyLearners();
absl::Status ErrClusterIdMismatch();
absl::Status ErrNotSupportedForLearner();

// Users, roles, tokens.
absl::Status ErrRootUserNotExist();
absl::Status ErrRootRoleNotExist();
absl::Status ErrUserAlreadyExists();
absl::Status ErrUserEmpty();
absl::Status ErrUserNotFound();
absl::Status ErrRoleAlreadyExists();
absl::Status ErrRoleNotFound();
absl::Status ErrRoleEmpty();
absl::Status ErrAuthFailed();
absl::Status ErrPermissionNotGiven();
absl::Status ErrPermissionDenied();
absl::Status ErrRoleNotGranted();
absl::Status ErrPermissionNotGranted();
absl::Status ErrAuthNotEnabled();
absl::Status ErrInvalidAuthToken();
absl::Status ErrInvalidAuthManagement();
absl::Status ErrAuthOldRevision();
absl::Status ErrNoPasswordUser();   // Unknown on the wire
absl::Status ErrPasswordTooLong();  // Unknown on the wire
absl::Status ErrPasswordHasZero();  // etcd accepts such a password, but libcrypt would cut it
absl::Status ErrVerifyOnlyKey();    // Unknown on the wire

// Locks and elections. All are Unknown on the wire.
absl::Status ErrLockSessionExpired();
absl::Status ErrElectionNotLeader();
absl::Status ErrElectionNoLeader();
absl::Status ErrLeaderKeyMissing();

// Leadership, time, health.
absl::Status ErrNoLeader();
absl::Status ErrNotLeader();
absl::Status ErrLeaderChanged();
absl::Status ErrNotCapable();
absl::Status ErrStopped();
absl::Status ErrTimeout();
absl::Status ErrTimeoutDueToLeaderFail();
absl::Status ErrTimeoutDueToConnectionLost();
absl::Status ErrTimeoutWaitAppliedIndex();
absl::Status ErrTimeoutLeaderTransfer();  // Unknown on the wire
absl::Status ErrUnhealthy();
absl::Status ErrCorrupt();
absl::Status ErrBadLeaderTransferee();
absl::Status ErrCanceled();
absl::Status ErrDeadlineExceeded();

// Downgrades.
absl::Status ErrWrongDowngradeVersionFormat();
absl::Status ErrInvalidDowngradeTargetVersion();
absl::Status ErrClusterVersionUnavailable();
absl::Status ErrDowngradeInProcess();
absl::Status ErrNoInflightDowngrade();

// Memory for responses, which etcd does not limit.
absl::Status ErrResponseTooLarge();  // a read needs more than one response may take
absl::Status ErrNoResponseMemory();  // a read has waited in vain
absl::Status ErrResponseDropped();   // the request took effect, so this is Unknown on the wire

// A transaction would scan more than `keys_max` keys. etcd has no such limit.
absl::Status ErrTooMuchWork(int64_t keys_max);

// A Kubernetes event is refused, because the store is nearly full. etcd has no such rule.
absl::Status ErrEventRefused();

// A live move has refused a call without any effect, or has ended a stream, because the other side has or gets the newest data.
absl::Status ErrMoving();

// Between nodes: a named write has no effect, and never will.
absl::Status ErrWriteNotRun();

// Errors of etcd's RPC library (grpc-go), which clients and tests also see.
absl::Status ErrCallCanceled();            // the client cancelled or disconnected: "context canceled"
absl::Status ErrCallDeadlineExceeded();    // the client's deadline passed: "context deadline exceeded"
absl::Status ErrMalformedRequest();        // a unary request is not a valid protobuf message
absl::Status ErrMalformedStreamMessage();  // a message on a stream is not a valid protobuf message
absl::Status ErrMalformedText();           // a string field is not valid UTF-8
absl::Status ErrMissingRequest();          // a stream ended before the client sent its request
absl::Status ErrUnimplemented(const std::string& what);

// Reasons for cancelling a watch. WatchResponse carries them as text, not as a status.
inline constexpr char kCancelDuplicateWatchId[] = "mvcc: duplicate watch ID provided on the WatchStream";
inline constexpr char kCancelEmptyWatchRange[] = "mvcc: watcher range is empty";

}  // namespace regent::api

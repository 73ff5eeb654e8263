// Converts the notes between members (server/transport/messages/peer_note.h) to and from their protobuf messages
// (api/contract/proto/peer.proto). note_codec.h says when a member uses this encoding. All functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/transport/messages/peer_note.h"

namespace regent::server {

// Forwarded writes and the pieces of snapshots have no schema, because protobuf would copy their bytes once more.
bool HasSchema(const PeerNote& note);

// REQUIRES: HasSchema(note).
void AppendNoteMessage(std::string& out, const PeerNote& note);

// InvalidArgument: the message is malformed, or a number is out of its range. Unimplemented: a later release has added
// this kind of note.
absl::StatusOr<PeerNote> ParseNoteMessage(std::string_view bytes);

}  // namespace regent::server

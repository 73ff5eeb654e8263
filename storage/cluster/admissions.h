// Who may join the cluster: everybody with a token, and former members that are known by their keys.
//
//   row 'm' 't' kind:1 hash:32 -> expires:8 uses:8 revoked?
//     kind     1: `hash` is the SHA-256 of a token's secret; 2: of a member's public key
//     expires  Unix seconds
//     uses     how many more nodes may join; FF × 8: any number
//     revoked  the byte 01 after the admission was revoked
//
// The secret itself is never stored. An admission that is used up, revoked or expired stays for a day, so that a node that
// presents it learns the reason. Two rows of this form admit no node, but describe an upgrade (upgrade_record.h).
//
// Example: a token for two nodes until second 3, with a hash of 32 bytes "h":
//   6D 74 01 68…68 -> 00 00 00 00 00 00 00 03  00 00 00 00 00 00 00 02
//
// Owner: the apply loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "storage/engine/engine.h"

namespace regent::storage {

inline constexpr size_t kHashBytes = 32;                    // SHA-256
inline constexpr size_t kAdmissionsMax = 1'000;             // valid or not
inline constexpr int64_t kEndedAdmissionsKept = 24 * 3600;  // seconds after they expire
inline constexpr int64_t kTokenSecondsMax = int64_t{365} * 24 * 3600;
inline constexpr int64_t kNeverExpires = int64_t{1} << 62;  // this or a later value of `expires`

// The short name by which operators know a token or a cluster file: the first four bytes of its hash, in hexadecimal.
std::string TokenId(std::string_view hash);

// With kAdmissionsMax rows, every release refuses to store another row, and even to replace one. But Admissions::Add first
// deletes the rows that expired long before the time that it is given. This function returns the latest such time that
// keeps all valid admissions. If the table has room, the function returns 0, and does not read the clock.
int64_t TimeThatMakesRoom(const std::vector<api::Admission>& admissions, absl::FunctionRef<int64_t()> unix_seconds);

// Whether a node may join with the admission at that time. PermissionDenied, with the reason as a text for the operator.
// `admission`: null if there is none.
absl::Status CheckAdmission(const api::Admission* admission, int64_t unix_seconds);

class Admissions {
 public:
  // Reads the rows. A malformed row ends the process.
  explicit Admissions(const Engine& engine);

  std::vector<api::Admission> All() const;

  // All three add the changed rows to `batch`. Add deletes the admissions that expired long before `unix_seconds`.
  // Errors: InvalidArgument, ResourceExhausted.
  absl::Status Add(const api::Admission& admission, int64_t unix_seconds, Batch& batch);
  // Consumes a use. Does nothing if there is no such admission.
  void Use(api::AdmissionKind kind, const std::string& hash, Batch& batch);
  void RevokeAll(Batch& batch);

 private:
  using Name = std::pair<api::AdmissionKind, std::string>;  // with the hash

  std::map<Name, api::Admission> admissions_;
};

std::string AdmissionRow(const api::Admission& admission);
std::string EncodeAdmission(const api::Admission& admission);
// `name`: the row without its prefix. nullopt: malformed.
std::optional<api::Admission> ParseAdmission(std::string_view name, std::string_view value);

}  // namespace regent::storage

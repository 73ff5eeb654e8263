#include "storage/cluster/admissions.h"

#include <algorithm>
#include <memory>

#include "absl/strings/escaping.h"
#include "api/contract/key_range.h"
#include "glog/logging.h"
#include "storage/engine/keys.h"

namespace regent::storage {

std::string TokenId(std::string_view hash) { return absl::BytesToHexString(std::string(hash.substr(0, 4))); }

int64_t TimeThatMakesRoom(const std::vector<api::Admission>& admissions, absl::FunctionRef<int64_t()> unix_seconds) {
  if (admissions.size() < kAdmissionsMax) return 0;
  const int64_t now = unix_seconds();
  int64_t first_valid = kNeverExpires;
  for (const api::Admission& one : admissions) {
    if (!one.revoked && one.uses > 0 && one.expires > now) first_valid = std::min(first_valid, one.expires);
  }
  return first_valid + kEndedAdmissionsKept;
}

absl::Status CheckAdmission(const api::Admission* admission, int64_t unix_seconds) {
  constexpr std::string_view kNext = ": create another one with 'regent token' on a member of the cluster";
  const auto deny = [&](std::string why) { return absl::PermissionDeniedError(std::move(why).append(kNext)); };
  if (admission == nullptr) return deny("the cluster does not know this join token");
  if (admission->revoked) return deny("the join token was revoked");
  if (admission->expires <= unix_seconds) return deny("the join token has expired");
  if (admission->kind == api::AdmissionKind::kToken &&
      admission->expires - kTokenSecondsMax - kEndedAdmissionsKept > unix_seconds) {
    return absl::PermissionDeniedError(
        "the clock of the member is far behind the time at which the join token was made, so the token may have "
        "expired: set that clock");
  }
  if (admission->uses == 0) return deny("the join token is used up");
  return absl::OkStatus();
}

Admissions::Admissions(const Engine& engine) {
  const std::unique_ptr<RowIterator> row = engine.Iterate(api::PrefixEnd(kAdmissionRows), Scope::kRange);
  for (row->Seek(kAdmissionRows); row->Valid(); row->Next()) {
    std::optional<api::Admission> admission = ParseAdmission(row->row().substr(kAdmissionRows.size()), row->value());
    CHECK(admission.has_value()) << "the row of a join token is malformed";
    admissions_.emplace(Name(admission->kind, admission->hash), *std::move(admission));
  }
}

std::vector<api::Admission> Admissions::All() const {
  std::vector<api::Admission> all;
  for (const auto& [name, admission] : admissions_) all.push_back(admission);
  return all;
}

absl::Status Admissions::Add(const api::Admission& admission, int64_t unix_seconds, Batch& batch) {
  if (admission.hash.size() != kHashBytes) return absl::InvalidArgumentError("a hash must have 32 bytes");
  std::erase_if(admissions_, [&](const auto& one) {
    const bool is_old = one.second.expires < unix_seconds - kEndedAdmissionsKept;
    if (is_old) batch.Delete(AdmissionRow(one.second));
    return is_old;
  });
  if (admissions_.size() >= kAdmissionsMax) {
    return absl::ResourceExhaustedError(
        "the cluster has 1000 join tokens, which is the limit: wait until old ones are deleted, a day after they "
        "expire");
  }
  batch.Put(AdmissionRow(admission), EncodeAdmission(admission));
  admissions_.insert_or_assign(Name(admission.kind, admission.hash), admission);
  return absl::OkStatus();
}

void Admissions::Use(api::AdmissionKind kind, const std::string& hash, Batch& batch) {
  const auto found = admissions_.find(Name(kind, hash));
  if (found == admissions_.end()) return;
  api::Admission& admission = found->second;
  if (admission.uses == 0 || admission.uses == api::kAnyNumberOfUses) return;
  --admission.uses;
  batch.Put(AdmissionRow(admission), EncodeAdmission(admission));
}

void Admissions::RevokeAll(Batch& batch) {
  for (auto& [name, admission] : admissions_) {
    if (std::exchange(admission.revoked, true)) continue;
    batch.Put(AdmissionRow(admission), EncodeAdmission(admission));
  }
}

std::string AdmissionRow(const api::Admission& admission) {
  std::string row(kAdmissionRows);
  row.push_back(static_cast<char>(admission.kind));
  return row += admission.hash;
}

std::string EncodeAdmission(const api::Admission& admission) {
  std::string value;
  AppendBigEndian64(value, static_cast<uint64_t>(admission.expires));
  AppendBigEndian64(value, admission.uses);
  if (admission.revoked) value.push_back(1);
  return value;
}

std::optional<api::Admission> ParseAdmission(std::string_view name, std::string_view value) {
  if (name.size() != 1 + kHashBytes || value.size() < 16) return std::nullopt;
  const auto kind = static_cast<api::AdmissionKind>(name[0]);
  if (kind != api::AdmissionKind::kToken && kind != api::AdmissionKind::kKey) return std::nullopt;
  const std::string_view rest = value.substr(16);
  if (!rest.empty() && rest != "\1") return std::nullopt;
  return api::Admission{.kind = kind,
                        .hash = std::string(name.substr(1)),
                        .expires = static_cast<int64_t>(ReadBigEndian64(value)),
                        .uses = ReadBigEndian64(value.substr(8)),
                        .revoked = !rest.empty()};
}

}  // namespace regent::storage

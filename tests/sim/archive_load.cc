#include "tests/sim/archive_load.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/sim/user_client.h"

namespace regent::sim {

void ArchiveLoad::Act(server::Node& node, MonotonicTime now, uint64_t compacts_one_in) {
  const bool compacts = compacts_one_in != 0 && random_() % compacts_one_in == 0;
  api::WriteRequest request =
      compacts ? api::CompactionRequest{.revision = node.CurrentHeader().revision} : NextRequest();
  node.ProposeAs(node.auth()->users.empty() ? api::Identity() : UserClient::Root(), std::move(request),
                 now + std::chrono::seconds(1), [this, compacts](const absl::StatusOr<api::WriteResult>& result) {
                   const bool is_late =
                       absl::IsUnavailable(result.status()) || absl::IsDeadlineExceeded(result.status());
                   ++(is_late ? unanswered_ : answered_);
                   compactions_ += compacts && result.ok() ? 1 : 0;
                 });
}

api::WriteRequest ArchiveLoad::NextRequest() {
  const uint64_t key = 10 + random_() % 30;
  switch (random_() % 12) {
    case 0:
      ++lease_.value;
      return api::LeaseGrantRequest{.id = lease_, .ttl = 3 + lease_.value % 20};
    case 1:
    case 2: {
      api::PutRequest put = NextPut(key);
      put.lease = lease_;
      return put;
    }
    case 3:
      return api::DeleteRangeRequest{.key = absl::StrCat("load/", key), .range_end = absl::StrCat("load/", key + 5)};
    case 4: {
      api::TxnRequest txn;
      for (uint64_t more = 1 + random_() % 12; more > 0; --more) txn.success.emplace_back(NextPut(key + more));
      return txn;
    }
    default:
      return NextPut(key);
  }
}

api::PutRequest ArchiveLoad::NextPut(uint64_t key) {
  api::PutRequest put{.key = absl::StrCat("load/", key), .value = kPlainText};
  for (uint64_t bytes = 8 + random_() % 200; bytes > 0; --bytes) put.value += static_cast<char>(random_());
  return put;
}

}  // namespace regent::sim

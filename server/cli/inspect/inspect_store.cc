#include "server/cli/inspect/inspect_store.h"

#include <optional>
#include <string>

#include "absl/strings/escaping.h"
#include "api/contract/status_macros.h"
#include "server/cli/inspect/inspect_log.h"
#include "server/cli/inspect/row_json.h"
#include "server/cli/inspect/store_summary.h"
#include "server/cli/inspect/summary.h"
#include "server/features/usage/usage_counter.h"
#include "server/features/usage/usage_output.h"
#include "storage/engine/rocks_manifest.h"
#include "storage/engine/rocks_reader.h"
#include "storage/mvcc/key_tally.h"

namespace regent::server {
namespace {

// Records data loss as a finding and returns OK. Returns any other error, which ends the inspection.
absl::Status NoteDamage(const absl::Status& status, Findings& findings) {
  if (!absl::IsDataLoss(status)) return status;
  findings.Damage(std::string(status.message()));
  return absl::OkStatus();
}

}  // namespace

absl::Status InspectStore(const InspectArguments& arguments, storage::Files& files, const storage::DataFolder& folder,
                          Findings& findings, Output& output) {
  if (!folder.has_store()) {
    return absl::NotFoundError(arguments.data_dir + " has no valid store" +
                               (findings.damage().empty() ? ": the first start of this node was not completed" : ""));
  }
  const std::string& path = folder.store_path();
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  if (!exists) return absl::NotFoundError("the store " + path + " is missing");
  const absl::StatusOr<std::optional<std::string>> manifest = storage::CheckManifest(files, path);
  if (!manifest.ok()) return NoteDamage(manifest.status(), findings);
  if (manifest->has_value()) findings.Note("torn tail: " + **manifest);
  const auto opened = storage::RocksReader::Open(path);
  if (!opened.ok()) return NoteDamage(opened.status(), findings);
  storage::RocksReader& store = **opened;

  const api::MessageJson printer;
  StoreSummary counted;
  const bool is_usage = arguments.subject == InspectArguments::Subject::kUsage;
  UsageCounter usage(arguments.query);
  const absl::Status read =
      storage::ForEachTallied(store, [&](std::string_view row, std::string_view value) -> absl::Status {
        const absl::StatusOr<storage::StoredRow> parsed = storage::ParseStoredRow(row, value);
        if (!parsed.ok()) {
          findings.Damage(path + ": " + std::string(parsed.status().message()) + ": " +
                          absl::BytesToHexString({row.data(), row.size()}));
          return absl::OkStatus();
        }
        counted.Add(*parsed);
        if (is_usage) usage.Add(row, value);
        if (arguments.summary || is_usage) return absl::OkStatus();
        REGENT_ASSIGN_OR_RETURN(const std::string line, RowJson(printer, *parsed));
        return output.Write(line + "\n");
      });
  REGENT_RETURN_IF_ERROR(NoteDamage(read, findings));
  if (read.ok()) {
    counted.Judge(path, findings);
    REGENT_RETURN_IF_ERROR(NoteDamage(store.VerifyChecksums(), findings));
  }
  if (is_usage && read.ok())
    return output.Write(
        (arguments.json ? StoreUsageJson : StoreUsageText)(arguments.query, usage.Finish(), /*quota_bytes=*/0));
  if (!arguments.summary) return absl::OkStatus();
  Summary summary;
  DescribeOwner(arguments, folder, summary);
  summary.Text("store", path);
  summary.Number("store_files", store.files());
  summary.Number("store_bytes", store.bytes());
  counted.Describe(summary);
  summary.List("damage", findings.damage());
  return output.Write(arguments.json ? summary.Json() + "\n" : summary.Table());
}

}  // namespace regent::server

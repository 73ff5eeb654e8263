#include "server/features/move/describe_move.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "server/admin/describe.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/time_text.h"

namespace regent::server {
namespace {

struct PhaseWords {
  const char* name;
  const char* text;
  const char* advice;
  const char* kine_advice = nullptr;  // if it differs in more than the name
};

// By storage::MovePhase.
constexpr auto kPhaseWords = std::to_array<PhaseWords>({
    {"none", "there is no move", "To begin one on an empty cluster, run: regent move start --from=URL"},
    {"first_copy", "the cluster copies etcd's data", "Leave the clients on etcd until the copy is complete."},
    {"following", "the cluster follows etcd, which answers all calls",
     "Point all clients at this cluster, one at a time. Then run: regent move switch\n"
     "To give up the trial, point them at etcd again, and uninstall Regent on all nodes.",
     "Point all clients at this cluster, one at a time. Then run: regent move switch --no-fence\n"
     "To give up the trial, point them at kine again, and uninstall Regent on all nodes."},
    {"copying", "the cluster has fallen behind etcd's compaction, and copies its data again",
     "Wait for the copy. etcd answers all calls meanwhile.",
     "Wait for the copy. kine answers reads and writes meanwhile, but watches fail."},
    {"differs", "the copy differs from etcd, which still answers all calls",
     "Point the clients at etcd, compare its members with etcdctl endpoint hashkv, and begin again with a new "
     "cluster.",
     "Point the clients at kine, and begin again with a new cluster."},
    {"holding", "calls wait for the switch", "It ends within seconds, if this cluster has a quorum."},
    {"serving", "the cluster has switched, and answers all calls itself",
     "To keep it so, run regent move finish, and stop etcd. To return, run: regent move back FILE",
     "kine accepts writes until you stop it. Afterwards, heed any warning of regent move status, and run: regent move "
     "finish"},
    {"leaving", "writes are refused until etcd is restored",
     "Restore the saved file on every member of etcd, or run: regent move back --cancel"},
});

const PhaseWords& WordsOf(const storage::MoveRecord& move) {
  return kPhaseWords.at(static_cast<size_t>(move.state.phase));
}

std::string DirectWritesText(const storage::MoveRecord& move, KeyNames names) {
  const storage::MoveEvidence& evidence = move.evidence;
  if (evidence.direct_writes.empty())
    return evidence.watched_since == 0 ? "not watched now" : "none since " + TimeText(evidence.watched_since);
  const auto ago = [&](const storage::DirectWrite& write) {
    if (move.state.TakesWrites()) return "at " + TimeText(write.at);  // the evidence ends when kine stops
    return DurationText(std::chrono::seconds(std::max<int64_t>(evidence.at - write.at, 0))) + " ago";
  };
  std::string text = "the last one " + ago(evidence.direct_writes[0]);
  if (names == KeyNames::kHidden) return text + "; regent move status names the keys";
  for (const storage::DirectWrite& write : evidence.direct_writes)
    absl::StrAppend(&text, "\n    ", Printable(write.key), " (", ago(write), ")");
  return text;
}

std::span<const storage::SourceFinding> FindingsIn(const storage::MoveEvidence& evidence,
                                                   const storage::MoveState& state) {
  return evidence.evaluated == state ? std::span(evidence.findings) : std::span<const storage::SourceFinding>();
}

// What keeps the leader from going on.
std::string ProblemOf(const storage::MoveRecord& move) {
  const std::span<const storage::SourceFinding> findings = FindingsOf(move);
  const auto found = std::ranges::find_if(
      findings, [](const auto& one) { return one.warns && (one.stops || one.name == kRemainingFence); });
  return move.evidence.problem.empty() && found != findings.end() ? found->text : move.evidence.problem;
}

std::vector<std::pair<std::string, std::string>> MoveFactTexts(const storage::MoveRecord& move, KeyNames names) {
  if (move.state.phase == storage::MovePhase::kNone) return {};
  const storage::MoveEvidence& evidence = move.evidence;
  const auto count = [](int64_t number) { return CountText(static_cast<uint64_t>(number)); };
  std::vector<std::pair<std::string, std::string>> facts{
      {"Source", Printable(absl::StrCat(SourceText(move.source), " at ", absl::StrJoin(move.source.urls, ", ")))}};
  if (move.state.phase == storage::MovePhase::kFirstCopy) return facts;
  if (move.state.TakesCopies() && evidence.at != 0) {
    facts.emplace_back("Lag", absl::StrCat(count(evidence.lag_ms), " ms for revision ", evidence.source_revision,
                                           ", at ", TimeText(evidence.at)));
  }
  if (!move.state.IsIncomplete() && !evidence.copy.empty()) facts.emplace_back("New copy", Printable(evidence.copy));
  facts.emplace_back("Equal hashes",
                     evidence.equal_hashes == 0
                         ? "none compared yet"
                         : absl::StrCat(count(evidence.equal_hashes), ", the last for revision ",
                                        evidence.hashed_revision, ", at ", TimeText(evidence.hashed_at)));
  facts.emplace_back("Compared reads", absl::StrCat(count(move.compared - move.different), " equal, ",
                                                    count(move.different), " different"));
  if (move.state.TakesCopies() || move.source.is_kine)
    facts.emplace_back(AboutSource(move, "Direct writes to etcd"), DirectWritesText(move, names));
  return facts;
}

}  // namespace

StatusSection DescribeMove(const storage::MoveRecord* move) {
  if (move == nullptr) return {.json_name = "move", .json = "null"};
  StatusSection section{.title = "Move",
                        .state = MovePhaseText(*move),
                        .facts = MoveFactTexts(*move, KeyNames::kHidden),
                        .json_name = "move",
                        .json = MoveJson(*move, KeyNames::kHidden)};
  for (std::string& text : MoveWarnings(*move, KeyNames::kHidden))
    section.warnings.push_back({.code = "migration", .text = std::move(text)});
  section.severity = section.warnings.empty() ? Severity::kGood : Severity::kWarning;
  if (MoveDiffers(*move)) section.severity = Severity::kBad;
  return section;
}

void SetMoveGauges(const storage::MoveRecord& move, Metrics& metrics) {
  const bool is_following = !move.state.TakesWrites() && move.state.phase != storage::MovePhase::kLeaving;
  metrics.regent_move_following.Set(is_following ? 1 : 0);
  metrics.regent_move_lag_seconds.Set(move.state.TakesCopies() ? static_cast<double>(move.evidence.lag_ms) / 1000 : 0);
  metrics.regent_move_differs.Set(MoveDiffers(move) ? 1 : 0);
  metrics.regent_move_warnings.Set(static_cast<double>(MoveWarnings(move, KeyNames::kHidden).size()));
}

std::span<const storage::SourceFinding> FindingsOf(const storage::MoveRecord& move) {
  return FindingsIn(move.evidence, move.state);
}

bool HasFinding(const storage::MoveRecord& move, std::string_view name) {
  return std::ranges::count(FindingsOf(move), name, &storage::SourceFinding::name) > 0;
}

std::string FindingText(const storage::SourceFinding& finding, KeyNames names) {
  if (finding.keys.empty() || names == KeyNames::kHidden) return Printable(finding.text);
  return Printable(absl::StrCat(finding.text, " Its keys: ", absl::StrJoin(finding.keys, ", ")));
}

std::string FirstObstacle(const storage::MoveEvidence& evidence, const storage::MoveState& state, KeyNames names) {
  const std::span<const storage::SourceFinding> findings = FindingsIn(evidence, state);
  const auto obstacle = std::ranges::find_if(findings, &storage::SourceFinding::stops);
  return obstacle == findings.end() ? "" : FindingText(*obstacle, names);
}

std::string MoveNoteLines(const storage::MoveRecord& move) {
  std::string lines;
  for (const storage::SourceFinding& finding : FindingsOf(move)) {
    if (!finding.warns) absl::StrAppend(&lines, "Note: ", FindingText(finding, KeyNames::kShown), "\n");
  }
  return lines;
}

std::string AboutSource(const storage::MoveRecord& move, const std::string& sentence) {
  return absl::StrReplaceAll(sentence, {{"etcd", move.source.name()}});
}

// kine's version is that of the etcd which it imitates.
std::string SourceText(const storage::MoveSource& source) {
  return source.is_kine ? "kine or k8s-dqlite" : "etcd " + source.version;
}

std::string MovePhaseText(const storage::MoveRecord& move) {
  if (move.source.is_kine && move.state.phase == storage::MovePhase::kFollowing)
    return "the cluster follows kine, which answers all reads and writes";
  return AboutSource(move, WordsOf(move).text) +
         (move.state.IsIncomplete() && !move.evidence.copy.empty() ? ": " + move.evidence.copy : "");
}

std::string MoveAdvice(const storage::MoveRecord& move) {
  if (move.state.phase == storage::MovePhase::kFollowing && (MoveDiffers(move) || !ProblemOf(move).empty()))
    return "Do not switch yet, and point no more clients at this cluster: first remove the causes of the warnings.";
  if (move.state.phase == storage::MovePhase::kServing && !MoveWarnings(move, KeyNames::kHidden).empty())
    return "Heed the warnings first, because regent move finish deletes them.";
  const PhaseWords& words = WordsOf(move);
  return move.source.is_kine && words.kine_advice != nullptr ? words.kine_advice : AboutSource(move, words.advice);
}

bool MoveDiffers(const storage::MoveRecord& move) {
  return move.state.phase == storage::MovePhase::kDiffers || !move.evidence.difference.empty() || move.different > 0;
}

std::vector<std::string> MoveWarnings(const storage::MoveRecord& move, KeyNames names) {
  std::vector<std::string> warnings;
  const storage::MoveEvidence& evidence = move.evidence;
  if (move.state.phase == storage::MovePhase::kDiffers || !evidence.difference.empty()) {
    warnings.push_back(AboutSource(move, "The data differs from etcd's") +
                       (evidence.difference.empty() ? "" : ": " + Printable(evidence.difference)) +
                       ". Keep the data of both sides, and find the cause.");
  }
  if (move.different > 0) {
    warnings.push_back(AboutSource(move, "This cluster would have answered a read differently from etcd") +
                       (names == KeyNames::kShown ? ", for " + Printable(move.different_key) : "") +
                       ". Find the cause before you switch.");
  }
  if (move.state.phase == storage::MovePhase::kLeaving)
    warnings.emplace_back("Writes are refused, because of regent move back.");
  bool has_problem = !evidence.problem.empty();
  for (const storage::SourceFinding& finding : FindingsOf(move)) {
    if (finding.warns) warnings.push_back(FindingText(finding, names));
    has_problem &= !finding.text.ends_with(evidence.problem);
  }
  if (has_problem) warnings.push_back(AboutSource(move, "The move from etcd waits: ") + Printable(evidence.problem));
  return warnings;
}

std::string MoveLines(const storage::MoveRecord& move, KeyNames names) {
  return StatusSection{.title = "Move", .state = MovePhaseText(move), .facts = MoveFactTexts(move, names)}.Text();
}

std::string MoveJson(const storage::MoveRecord& move, KeyNames names) {
  const storage::MoveEvidence& evidence = move.evidence;
  std::vector<std::string> writes;
  for (const storage::DirectWrite& write : evidence.direct_writes) {
    JsonObject one;
    if (names == KeyNames::kShown) one.Text("key", Printable(write.key));
    writes.push_back(one.Number("at", write.at).Take());
  }
  std::vector<std::string> findings;
  for (const storage::SourceFinding& finding : FindingsOf(move)) {
    JsonObject one;
    one.Text("name", finding.name).Flag("warns", finding.warns).Flag("stops", finding.stops);
    findings.push_back(one.Text("text", FindingText(finding, names)).Take());
  }
  JsonObject object;
  object.Text("phase", WordsOf(move).name).Texts("from", move.source.urls).Text("version", move.source.version);
  object.Text("source", move.state.phase == storage::MovePhase::kNone ? "" : move.source.name());
  object.Number("at", evidence.at)
      .Number("source_revision", evidence.source_revision)
      .Number("lag_ms", evidence.lag_ms);
  object.Number("equal_hashes", evidence.equal_hashes).Number("hashed_revision", evidence.hashed_revision);
  object.Number("compared_reads", move.compared).Number("different_reads", move.different);
  object.Json("direct_writes", "[" + absl::StrJoin(writes, ",") + "]");
  object.Json("findings", evidence.evaluated == move.state ? "[" + absl::StrJoin(findings, ",") + "]" : "null");
  return object.Text("difference", Printable(evidence.difference)).Text("problem", Printable(ProblemOf(move))).Take();
}

}  // namespace regent::server

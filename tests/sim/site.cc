#include "tests/sim/site.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "server/admin/describe.h"
#include "storage/disk/formats.h"

namespace regent::sim {
namespace {

// Members know a spare by its key. On an old image, it remembers an earlier ID.
uint64_t ListedId(const Installation& machine, const Site::Machines& all) {
  const auto member = std::ranges::find_if(all, [](const Installation* one) { return one->node() != nullptr; });
  if (!machine.is_spare() || machine.plug().port == nullptr || member == all.end()) return machine.id();
  return (*member)->node()->directory().view()->OwnerOf(machine.plug().port->key());
}

}  // namespace

using std::chrono::milliseconds;
using std::chrono::seconds;

Site::Site(uint64_t seed, const Mutants& mutants) : seed_(seed), world_{scheduler_, wires_, random_, mutants} {
  scheduler_.SetStalls(60, milliseconds(4));
  world_.process_at = [this](const Plug& plug) {
    const auto found = std::ranges::find_if(all_, [&plug](const Installation* one) { return &one->plug() == &plug; });
    return found == all_.end() ? nullptr : (*found)->process();
  };
}

void Site::RunFor(Duration duration) {
  const MonotonicTime until = now() + duration;
  while (!verdict_.broken() && now() < until) {
    scheduler_.RunFor(std::min<Duration>(until - now(), seconds(1)));
    NoteLeaders();
  }
}

void Site::NoteLeaders() {
  for (Installation* machine : all_) {
    if (machine->node() == nullptr || machine->node()->led_term() == 0) continue;
    const server::NodeStorage& stored = *machine->process()->storage();
    std::map<uint64_t, bool>& leaders = leaders_[{stored.facts.origin, machine->node()->led_term()}];
    const bool has_fingerprint = stored.state_machine->command_format().number >= storage::kFingerprintsFormat;
    const bool is_new = leaders.insert_or_assign(starts_[machine], has_fingerprint).second;
    if (!is_new || leaders.size() == 1) continue;
    had_two_leaders_ = true;
    if (std::ranges::all_of(leaders, [](const auto& leader) { return leader.second; })) continue;
    has_lookalike_histories_ |= !Ledger::MissingIn(*stored.state_machine->view(), FindWrites()).empty();
  }
}

// ---- machines ------------------------------------------------------------------------------------------------------

Installation& Site::Add(const std::string& name) {
  owned_.push_back(std::make_unique<Installation>(world_, name.empty() ? absl::StrCat("m", owned_.size() + 1) : name));
  Installation& machine = *all_.emplace_back(owned_.back().get());
  machine.traits().on_started = [this, &machine](server::NodeStorage& storage) {
    if (!storage.is_spare && has_one_history_)
      storage.state_machine =
          std::make_unique<WatchedStateMachine>(std::move(storage.state_machine), truth_, scheduler_);
    starts_[&machine] = ++last_start_;
    lives_.OnStarted(machine, storage);
    if (!storage.joining.empty()) clients_.OnJoined(machine);
    on_started(machine, storage);
  };
  machine.on_exit = [this, &machine](const server::Ending& ending) {
    lives_.OnExit(machine, ending);
    on_exit(machine, ending);
  };
  prepare(machine);
  return machine;
}

Site::Machines Site::InOrder() const {
  Machines machines;
  for (const auto& machine : owned_) {
    if (std::ranges::count(all_, machine.get()) > 0) machines.push_back(machine.get());
  }
  return machines;
}

Installation& Site::Init() {
  Installation& first = Add();
  first.flags()["self-healing"] = "true";
  first.SwitchOn();
  RunFor(seconds(3));
  first.flags()["initial-cluster-state"] = "existing";
  if (first.node() == nullptr) verdict_.Broken("the first node does not start: " + first.last_error());
  return first;
}

void Site::Join(Installation& machine, const std::string& token) {
  machine.flags().erase("self-healing");
  machine.flags().erase("initial-cluster-state");
  machine.flags()["join"] = token;
  lives_.OnChanged(machine);
  machine.SwitchOn();
  machine.Enable();
}

void Site::Discard(Installation& machine) {
  Destroy(machine, [&machine] { machine.Erase(Disks::Which::kData); });
  Withdraw(machine);
}

void Site::Withdraw(Installation& machine) {
  machine.SwitchOff();
  machine.Disable();
  std::erase(all_, &machine);
}

void Site::Return(Installation& machine) {
  all_.push_back(&machine);
  machine.Enable();
}

// ---- what an operator can ask --------------------------------------------------------------------------------------

std::optional<server::ClusterStatus> Site::StatusOf(Installation& machine) {
  if (machine.node() == nullptr) return std::nullopt;
  const auto status = std::make_shared<std::optional<server::ClusterStatus>>();
  machine.node()->control().ReadStatus([status](server::ClusterStatus read) { *status = std::move(read); });
  for (int i = 0; i < 30 && !status->has_value(); ++i) RunFor(milliseconds(1));
  return machine.node() == nullptr ? std::nullopt : *status;
}

std::optional<std::string> Site::Command(Installation& machine, const std::string& target, Duration timeout,
                                         const std::string& body) {
  if (machine.node() == nullptr && !machine.is_spare()) return std::nullopt;
  const auto answer = std::make_shared<std::optional<std::pair<int, std::string>>>();
  const std::weak_ptr<void> running = machine.process()->running();
  server::HttpRequest request{.method = "POST"};
  CHECK(server::ParseHttpTarget(target, request)) << target;
  request.body = body;
  machine.process()->Command(request, [answer](const server::HttpResponse& response) {
    for (const auto& [name, value] : response.headers) {
      if (name == "Regent-Exit") *answer = {std::stoi(value), response.body};
    }
  });
  const MonotonicTime until = now() + timeout;
  while (!answer->has_value() && !running.expired() && now() < until && !verdict_.broken()) RunFor(milliseconds(20));
  const auto [code, text] = answer->value_or(std::pair(-1, ""));
  LOG(INFO) << "== " << machine.name() << ": " << target << " ends with " << code << ": " << text;
  return code == 0 ? std::optional(text) : std::nullopt;
}

std::string Site::IssueToken(Installation& machine, const std::string& query) {
  const std::string text = Command(machine, "/token" + query).value_or("\n");
  const size_t begin = text.rfind(' ') + 1;
  return text.substr(begin, text.size() - 1 - begin);
}

// ---- wholeness -----------------------------------------------------------------------------------------------------

std::string Site::FindFlawOf(Installation& machine, std::optional<server::ClusterStatus>& status) {
  if (machine.process() == nullptr) return "does not run: " + machine.last_error();
  if (machine.is_spare()) return machine.process()->Server() == nullptr ? "finds no member" : "";
  const std::optional<server::ClusterStatus> other = std::exchange(status, StatusOf(machine));
  if (!status.has_value()) return "does not start: " + (machine.process() ? machine.process()->obstacle() : "");
  if (!machine.node()->ready() || !status->quorum) return "does not serve";
  if (other.has_value() && other->leader != status->leader) return "has another leader";
  if (status->failure_tolerance == 0) return "reports no high availability";
  if (!status->alarms.empty()) return "reports an alarm";
  return status->other_histories.empty() ? "" : "reports another history of " + status->other_histories[0].node;
}

std::string Site::FindFlaw() {
  std::optional<server::ClusterStatus> status;
  for (size_t i = all_.size(); i > 1; --i) std::swap(all_[i - 1], all_[random_() % i]);
  for (Installation* machine : all_) {
    if (const std::string flaw = FindFlawOf(*machine, status); !flaw.empty()) return machine->name() + " " + flaw;
  }
  return status.has_value() ? NoteRoles(*status) : "no member runs";
}

bool Site::LacksSoundCopy() {
  raft::Index sound_end;
  std::vector<const storage::LogStore*> rotten;
  for (Installation* machine : all_) {
    if (machine->node() == nullptr) {
      const server::Surveyed found = machine->Look();
      const bool should_run =
          machine->is_on() && found.has_sound_log && !found.is_spare && !found.damage && !found.removed_by;
      if (should_run && !machine->HasRottenStore()) return false;
      continue;
    }
    const storage::LogStore& log = *machine->process()->storage()->log;
    if (machine->HasRottenStore()) {
      rotten.push_back(&log);
    } else {
      sound_end = std::max(sound_end, log.last_index());
    }
  }
  const auto has_gap = [sound_end](const storage::LogStore* log) { return log->base_index() > sound_end; };
  return !rotten.empty() && std::ranges::all_of(rotten, has_gap);
}

std::string Site::NoteRoles(const server::ClusterStatus& status) {
  Installation* leader = nullptr;
  Machines followers, standbys, spares;
  for (Installation* machine : all_) {
    const std::vector<server::MemberStatus>& nodes = machine->is_spare() ? status.spares : status.members;
    const auto node = std::ranges::find(nodes, ListedId(*machine, all_), &server::MemberStatus::id);
    if (node == nodes.end()) return machine->name() + " is not listed in its role";
    if (node->lost || node->outdated || node->state != server::MemberState::kReady || !node->problem.empty())
      return machine->name() + " is not sound. " + node->problem;
    if (machine->id() == status.leader) {
      leader = machine;
    } else {
      (machine->is_spare()                          ? spares
       : node->role == server::MemberRole::kStandby ? standbys
                                                    : followers)
          .push_back(machine);
    }
  }
  if (leader == nullptr) return "the leader is gone";
  leader_ = leader;
  followers_ = std::move(followers);
  standbys_ = std::move(standbys);
  spares_ = std::move(spares);
  status_ = status;
  return "";
}

std::string Site::FindLooseEnd() {
  if (std::string flaw = FindFlaw(); !flaw.empty()) return flaw;
  if (status_.members.size() + status_.spares.size() != owned_.size()) return "the status lists other nodes";
  if (!status_.next_copy_why.empty()) return "a change is wanted: " + status_.next_copy_why;
  const bool is_rate_limited = status_.next_blocked_by.starts_with("the voters changed");
  if (!status_.next_voters.empty() && !is_rate_limited)
    return "other voters are wanted: " + status_.next_why + "; " + status_.next_blocked_by;
  return followers_.size() == 2 ? "" : "the cluster has not three voters";
}

bool Site::IsRepairPaused() {
  return std::ranges::any_of(all_, [this](Installation* machine) {
    const int64_t unix_seconds = (now().time_since_epoch() + machine->traits().clock_offset) / seconds(1);
    if (machine->process() == nullptr || machine->process()->obstacle().empty()) return false;
    const std::optional<server::MemberFile> file = machine->Look().member_file.value_or(std::nullopt);
    return file.has_value() && server::RepairDelay(*file, unix_seconds).count() > 0;
  });
}

void Site::LogState() {
  for (Installation* machine : all_) {
    const std::optional<server::ClusterStatus> status = StatusOf(*machine);
    std::string state = machine->process() == nullptr ? "stopped: " + machine->last_error()
                        : machine->is_spare()         ? "spare"
                                                      : machine->process()->obstacle();
    for (const server::MemberStatus& member : status.value_or(server::ClusterStatus()).members) {
      absl::StrAppend(&state, member.name, "/", Hexadecimal(member.id), member.id == status->leader ? " leads" : "",
                      member.role == server::MemberRole::kVoter ? " votes " : " ", server::StateText(member), "; ");
    }
    LOG(INFO) << "== " << machine->name() << " at " << machine->plug().address << ", ID " << Hexadecimal(machine->id())
              << ": " << state;
  }
}

// What the members know of each other is a few seconds old, so one good look proves little.
std::string Site::Await(const std::function<std::string()>& find, Duration timeout) {
  MonotonicTime until = now() + timeout;
  std::string flaw;
  for (int good = 0; good < 4 && !verdict_.broken(); good = flaw.empty() ? good + 1 : 0) {
    if (!flaw.empty() && IsRepairPaused()) until = now() + timeout;
    if (!flaw.empty() && now() > until) {
      LogState();
      return flaw;
    }
    RunFor(seconds(1));
    flaw = find();
  }
  return verdict_.what();
}

void Site::AwaitWhole(const std::string& fault, Duration timeout) {
  wires_.Heal();
  for (Installation* machine : all_) machine->SwitchOn();
  std::string flaw = Await([this] { return FindLooseEnd(); }, timeout);
  if (flaw.empty()) flaw = FindContradiction();
  if (!flaw.empty()) verdict_.Broken(absl::StrCat("after ", fault, ", ", flaw));
}

std::string Site::FindContradiction() {
  const Ledger& ledger = clients_.ledger();
  // Either check can fail as a consequence of what the other has found, so neither hides the other.
  const std::string of_writes = ledger.contradiction(), of_entries = has_one_history_ ? entries_.what() : "";
  if (!of_writes.empty() || !of_entries.empty())
    return absl::StrCat(of_writes, of_writes.empty() || of_entries.empty() ? "" : "; ", of_entries);
  const Ledger::Numbers expected = ledger.kept();
  const uint64_t acknowledged = ledger.acknowledged();
  RunFor(seconds(2));
  for (Installation* machine : all_) {
    if (machine->node() == nullptr || !machine->node()->ready()) continue;
    const Ledger::Numbers missing = Ledger::MissingIn(*machine->process()->storage()->state_machine->view(), expected);
    if (!missing.empty()) return absl::StrCat(machine->name(), " lacks the acknowledged write ", *missing.begin());
    if (Ledger::HasRepeated(*machine->process()->storage()->state_machine->view()))
      return "a write has taken effect twice";
  }
  return ledger.acknowledged() == acknowledged ? "no write succeeds" : "";
}

void Site::AcceptHistory() {
  has_one_history_ = has_one_history_ && !entries_.broken();
  if (leader_->node() != nullptr) clients_.ledger().ContinueWith(*leader_->process()->storage()->state_machine->view());
}

Ledger::Numbers Site::FindWrites() {
  Ledger::Numbers found;
  for (const auto& machine : owned_) Ledger::FindWrites(machine->disks(), found);
  return found;
}

void Site::CheckCopies() {
  if (has_lookalike_histories_) return;
  if (const uint64_t lost = clients_.ledger().FindUncopied(FindWrites()); lost != 0)
    verdict_.Broken(absl::StrCat("a node has deleted the last copy of the acknowledged write ", lost));
}

void Site::Destroy(Installation& machine, const std::function<void()>& fault) {
  CheckCopies();
  const Ledger::Numbers before = FindWrites();
  fault();
  clients_.ledger().OnDestroyed(before, FindWrites(), now() - seconds(5));
  lives_.OnChanged(machine);
}

}  // namespace regent::sim

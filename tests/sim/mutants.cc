#include "tests/sim/mutants.h"

#include <span>
#include <utility>

#include "tests/sim/user_client.h"

namespace regent::sim {
namespace {

using storage::Event;
using storage::EventBatch;

struct Named {
  std::string_view name;
  bool& (*flag)(Mutants& mutants);
};

constexpr Named kOfSingleNodes[] = {
    {"acknowledge_before_persisted",
     [](Mutants& mutants) -> bool& { return mutants.node.acknowledge_before_persisted; }},
    {"acknowledge_after_failed_write",
     [](Mutants& mutants) -> bool& { return mutants.node.acknowledge_after_failed_write; }},
    {"progress_ahead_of_events", [](Mutants& mutants) -> bool& { return mutants.node.watch.progress_ahead_of_events; }},
    {"lease_expires_early", [](Mutants& mutants) -> bool& { return mutants.node.lease_expires_early; }},
    {"skip_event_when_falling_behind",
     [](Mutants& mutants) -> bool& { return mutants.node.watch.skip_event_when_falling_behind; }},
    {"stale_linearizable_read", [](Mutants& mutants) -> bool& { return mutants.node.stale_linearizable_read; }},
    {"release_unflushed_log", [](Mutants& mutants) -> bool& { return mutants.node.release_unflushed_log; }},
    {"no_progress_when_idle", [](Mutants& mutants) -> bool& { return mutants.node.watch.no_progress_when_idle; }},
    {"skip_compacted_events", [](Mutants& mutants) -> bool& { return mutants.node.watch.skip_compacted_events; }},
    {"search_skips_events", [](Mutants& mutants) -> bool& { return mutants.node.watch.search_skips_events; }},
    {"repeat_revision_on_resume",
     [](Mutants& mutants) -> bool& { return mutants.node.watch.repeat_revision_on_resume; }},
    {"renew_ended_lease", [](Mutants& mutants) -> bool& { return mutants.node.renew_ended_lease; }},
    {"ranges_skipped_in_replay", [](Mutants& mutants) -> bool& { return mutants.store.ranges_skipped_in_replay; }},
    {"tombstone_lost_at_compacted",
     [](Mutants& mutants) -> bool& { return mutants.store.tombstone_lost_at_compacted; }},
    {"event_of_last_turn_again", [](Mutants& mutants) -> bool& { return mutants.store.event_of_last_turn_again; }},
};

// Only those that a few dozen seeds find. The other mutants of the core need rarer states, which the explorer in
// tests/raft reaches.
constexpr Named kOfClusters[] = {
    {"forward_twice", [](Mutants& mutants) -> bool& { return mutants.node.forward_twice; }},
    {"send_again_early", [](Mutants& mutants) -> bool& { return mutants.node.send_again_early; }},
    {"send_without_stamp", [](Mutants& mutants) -> bool& { return mutants.node.send_without_stamp; }},
    {"send_again_after_snapshot", [](Mutants& mutants) -> bool& { return mutants.node.send_again_after_snapshot; }},
    {"keep_deadlines_when_leading", [](Mutants& mutants) -> bool& { return mutants.node.keep_deadlines_when_leading; }},
    {"renew_behind_apply", [](Mutants& mutants) -> bool& { return mutants.node.renew_behind_apply; }},
    {"renew_past_revocation", [](Mutants& mutants) -> bool& { return mutants.node.renew_past_revocation; }},
    {"snapshot_skips_events", [](Mutants& mutants) -> bool& { return mutants.node.watch.snapshot_skips_events; }},
    {"snapshot_forgets_starts", [](Mutants& mutants) -> bool& { return mutants.node.watch.snapshot_forgets_starts; }},
    {"expire_when_deposed", [](Mutants& mutants) -> bool& { return mutants.node.expire_when_deposed; }},
    {"wait_for_ever", [](Mutants& mutants) -> bool& { return mutants.node.wait_for_ever; }},
    {"read_before_own_term_commit",
     [](Mutants& mutants) -> bool& { return mutants.node.core.read_before_own_term_commit; }},
    {"read_without_quorum", [](Mutants& mutants) -> bool& { return mutants.node.core.read_without_quorum; }},
    {"acknowledge_before_persist",
     [](Mutants& mutants) -> bool& { return mutants.node.core.acknowledge_before_persist; }},
    {"vote_twice", [](Mutants& mutants) -> bool& { return mutants.node.core.vote_twice; }},
    {"vote_for_shorter_log", [](Mutants& mutants) -> bool& { return mutants.node.core.vote_for_shorter_log; }},
    {"count_own_unpersisted_entries",
     [](Mutants& mutants) -> bool& { return mutants.node.core.count_own_unpersisted_entries; }},
    {"persisted_without_term_check",
     [](Mutants& mutants) -> bool& { return mutants.node.core.persisted_without_term_check; }},
    {"truncate_on_every_append", [](Mutants& mutants) -> bool& { return mutants.node.core.truncate_on_every_append; }},
    {"hash_of_revision_before", [](Mutants& mutants) -> bool& { return mutants.store.hash_of_revision_before; }},
    {"one_member_differs", [](Mutants& mutants) -> bool& { return mutants.store.one_member_differs; }},
    {"compare_across_compactions", [](Mutants& mutants) -> bool& { return mutants.node.compare_across_compactions; }},
    {"second_life_heard", [](Mutants& mutants) -> bool& { return mutants.peer.second_life_heard; }},
    {"count_sleep_as_silence", [](Mutants& mutants) -> bool& { return mutants.node.count_sleep_as_silence; }},
    {"count_configured_voters", [](Mutants& mutants) -> bool& { return mutants.node.count_configured_voters; }},
    {"choose_unready", [](Mutants& mutants) -> bool& { return mutants.node.voters.choose_unready; }},
    {"ignore_able_voters", [](Mutants& mutants) -> bool& { return mutants.node.voters.ignore_able_voters; }},
    {"spend_token_twice", [](Mutants& mutants) -> bool& { return mutants.node.spend_token_twice; }},
    {"accept_copied_machine", [](Mutants& mutants) -> bool& { return mutants.node.accept_copied_machine; }},
    {"give_up_newer_log", [](Mutants& mutants) -> bool& { return mutants.node.give_up_newer_log; }},
    {"change_without_joint", [](Mutants& mutants) -> bool& { return mutants.node.core.change_without_joint; }},
};

constexpr Named kOfDisasters[] = {
    {"restored_ignores_removal", [](Mutants& mutants) -> bool& { return mutants.peer.restored_ignores_removal; }},
    {"former_cluster_believed", [](Mutants& mutants) -> bool& { return mutants.peer.former_cluster_believed; }},
};

constexpr Named kOfSpares[] = {
    {"move_at_peak", [](Mutants& mutants) -> bool& { return mutants.node.voters.move_at_peak; }},
    {"copy_without_room", [](Mutants& mutants) -> bool& { return mutants.node.voters.copy_without_room; }},
    {"drop_early", [](Mutants& mutants) -> bool& { return mutants.node.voters.drop_early; }},
    {"move_without_gain", [](Mutants& mutants) -> bool& { return mutants.node.voters.move_without_gain; }},
    {"count_gone_copies", [](Mutants& mutants) -> bool& { return mutants.node.voters.count_gone_copies; }},
    {"strain_ends_at_once", [](Mutants& mutants) -> bool& { return mutants.node.strain_ends_at_once; }},
};

constexpr Named kOfRepairs[] = {
    {"vote_below_applied", [](Mutants& mutants) -> bool& { return mutants.node.vote_below_applied; }},
    {"vote_before_reports", [](Mutants& mutants) -> bool& { return mutants.node.vote_before_reports; }},
    {"vote_when_outdated", [](Mutants& mutants) -> bool& { return mutants.node.vote_when_outdated; }},
    {"overwrite_conflict", [](Mutants& mutants) -> bool& { return mutants.node.overwrite_conflict; }},
    {"copy_behind_log", [](Mutants& mutants) -> bool& { return mutants.node.copy_behind_log; }},
    {"copy_drops_log", [](Mutants& mutants) -> bool& { return mutants.node.copy_drops_log; }},
    {"copy_keeps_other_log", [](Mutants& mutants) -> bool& { return mutants.node.copy_keeps_other_log; }},
    {"replace_without_majority", [](Mutants& mutants) -> bool& { return mutants.node.replace_without_majority; }},
    {"refuse_successor", [](Mutants& mutants) -> bool& { return mutants.node.refuse_successor; }},
    {"zeroes_end_the_log", [](Mutants& mutants) -> bool& { return mutants.store.zeroes_end_the_log; }},
    {"start_raises_auth_revision", [](Mutants& mutants) -> bool& { return mutants.store.start_raises_auth_revision; }},
    {"snapshot_keeps_users", [](Mutants& mutants) -> bool& { return mutants.store.snapshot_keeps_users; }},
    {"replace_running_member", [](Mutants& mutants) -> bool& { return mutants.node.accept_copied_machine; }},
};

constexpr Named kOfUntidy[] = {
    {"ignores_late_mount", [](Mutants& mutants) -> bool& { return mutants.node.ignores_late_mount; }},
    {"ignores_lost_segment", [](Mutants& mutants) -> bool& { return mutants.node.ignores_lost_segment; }},
    {"recovery_needs_log", [](Mutants& mutants) -> bool& { return mutants.node.recovery_needs_log; }},
};

constexpr Named kOfForwarding[] = {
    {"repeats_unknown_write", [](Mutants& mutants) -> bool& { return mutants.node.repeats_unknown_write; }},
    {"repeats_without_fence", [](Mutants& mutants) -> bool& { return mutants.node.repeats_without_fence; }},
    {"names_no_write", [](Mutants& mutants) -> bool& { return mutants.node.names_no_write; }},
    {"ignores_recovered", [](Mutants& mutants) -> bool& { return mutants.node.ignores_recovered; }},
    {"waits_for_hung_member", [](Mutants& mutants) -> bool& { return mutants.node.waits_for_hung_member; }},
    {"relay_drops_caller", [](Mutants& mutants) -> bool& { return mutants.node.relay_drops_caller; }},
    {"detour_reads_old_state", [](Mutants& mutants) -> bool& { return mutants.node.detour_reads_old_state; }},
    {"stream_skips_event", [](Mutants& mutants) -> bool& { return mutants.node.stream_skips_event; }},
    {"list_outlives_client", [](Mutants& mutants) -> bool& { return mutants.node.list_outlives_client; }},
};

constexpr Named kOfHalfBroken[] = {
    {"ignores_store_waits", [](Mutants& mutants) -> bool& { return mutants.node.ignores_store_waits; }},
    {"leads_with_broken_link", [](Mutants& mutants) -> bool& { return mutants.node.leads_with_broken_link; }},
    {"ignore_broken_links", [](Mutants& mutants) -> bool& { return mutants.node.voters.ignore_broken_links; }},
    {"offers_no_lead", [](Mutants& mutants) -> bool& { return mutants.node.offers_no_lead; }},
    {"leads_without_triangle", [](Mutants& mutants) -> bool& { return mutants.node.leads_without_triangle; }},
    {"pads_no_report", [](Mutants& mutants) -> bool& { return mutants.node.pads_no_report; }},
    {"counts_overloaded", [](Mutants& mutants) -> bool& { return mutants.node.counts_overloaded; }},
};

constexpr Named kOfPairs[] = {
    {"ignores_check_ins", [](Mutants& mutants) -> bool& { return mutants.node.ignores_check_ins; }},
    {"follows_term_below_check_in", [](Mutants& mutants) -> bool& { return mutants.node.follows_term_below_check_in; }},
    {"timeout_wins", [](Mutants& mutants) -> bool& { return mutants.node.race.timeout_wins; }},
    {"win_counts_for_next_pact", [](Mutants& mutants) -> bool& { return mutants.node.core.win_counts_for_next_pact; }},
};

constexpr Named kOfSites[] = {
    {"restart_repeats_orders", [](Mutants& mutants) -> bool& { return mutants.node.restart_repeats_orders; }},
    {"ignore_told_recovery", [](Mutants& mutants) -> bool& { return mutants.node.ignore_told_recovery; }},
    {"ignore_later_history", [](Mutants& mutants) -> bool& { return mutants.node.ignore_later_history; }},
    {"spare_follows_any_history", [](Mutants& mutants) -> bool& { return mutants.node.spare_follows_any_history; }},
    {"hide_other_restore", [](Mutants& mutants) -> bool& { return mutants.node.hide_other_restore; }},
    {"serve_before_admission", [](Mutants& mutants) -> bool& { return mutants.node.serve_before_admission; }},
    {"report_only_to_known", [](Mutants& mutants) -> bool& { return mutants.node.report_only_to_known; }},
    {"new_token_outdates_member_file",
     [](Mutants& mutants) -> bool& { return mutants.node.new_token_outdates_member_file; }},
    {"wait_for_unreachable", [](Mutants& mutants) -> bool& { return mutants.node.wait_for_unreachable; }},
    {"role_needs_both_member_files",
     [](Mutants& mutants) -> bool& { return mutants.node.role_needs_both_member_files; }},
    {"repair_without_healing", [](Mutants& mutants) -> bool& { return mutants.node.repair_without_healing; }},
};

constexpr Named kOfArchives[] = {
    {"undo_is_done_early", [](Mutants& mutants) -> bool& { return mutants.undo_is_done_early; }},
    {"ignores_other_histories", [](Mutants& mutants) -> bool& { return mutants.archive.ignores_other_histories; }},
    {"trusts_own_clock", [](Mutants& mutants) -> bool& { return mutants.archive.trusts_own_clock; }},
    {"hides_holes", [](Mutants& mutants) -> bool& { return mutants.archive.hides_holes; }},
    {"forgets_compacted", [](Mutants& mutants) -> bool& { return mutants.archive.forgets_compacted; }},
    {"rounds_time_down", [](Mutants& mutants) -> bool& { return mutants.archive.rounds_time_down; }},
    {"drops_notes", [](Mutants& mutants) -> bool& { return mutants.archive.drops_notes; }},
    {"halves_keep", [](Mutants& mutants) -> bool& { return mutants.archive.halves_keep; }},
    {"deletes_nothing", [](Mutants& mutants) -> bool& { return mutants.archive.deletes_nothing; }},
    {"follower_keeps_spool", [](Mutants& mutants) -> bool& { return mutants.archive.follower_keeps_spool; }},
    {"counts_spooled_as_stored", [](Mutants& mutants) -> bool& { return mutants.archive.counts_spooled_as_stored; }},
    {"checks_always", [](Mutants& mutants) -> bool& { return mutants.archive.checks_always; }},
    {"base_at_each_term", [](Mutants& mutants) -> bool& { return mutants.archive.base_at_each_term; }},
    {"forks_at_each_term", [](Mutants& mutants) -> bool& { return mutants.archive.forks_at_each_term; }},
    {"verifies_across_holes", [](Mutants& mutants) -> bool& { return mutants.archive.verifies_across_holes; }},
    {"trusts_base", [](Mutants& mutants) -> bool& { return mutants.archive.trusts_base; }},
    {"trusts_late_notes", [](Mutants& mutants) -> bool& { return mutants.archive.trusts_late_notes; }},
    {"asks_on_raft_loop", [](Mutants& mutants) -> bool& { return mutants.archive.asks_on_raft_loop; }},
};

// tests/move/move_steps_test.cc finds the others, which need rarer orders of events.
constexpr Named kOfMoves[] = {
    {"fences_with_nospace", [](Mutants& mutants) -> bool& { return mutants.move.fences_with_nospace; }},
    {"forwards_unchecked", [](Mutants& mutants) -> bool& { return mutants.move.forwards_unchecked; }},
    {"serves_behind", [](Mutants& mutants) -> bool& { return mutants.move.serves_behind; }},
    {"forgets_leases", [](Mutants& mutants) -> bool& { return mutants.move.forgets_leases; }},
    {"forgets_users", [](Mutants& mutants) -> bool& { return mutants.move.forgets_users; }},
    {"reads_past_fence", [](Mutants& mutants) -> bool& { return mutants.move.reads_past_fence; }},
    {"trusts_urls", [](Mutants& mutants) -> bool& { return mutants.move.trusts_urls; }},
    {"trusts_leases", [](Mutants& mutants) -> bool& { return mutants.move.trusts_leases; }},
    {"ignores_other_fences", [](Mutants& mutants) -> bool& { return mutants.move.ignores_other_fences; }},
    {"copies_other_history", [](Mutants& mutants) -> bool& { return mutants.move.copies_other_history; }},
};

constexpr Named kOfKine[] = {
    {"answers_while_holding", [](Mutants& mutants) -> bool& { return mutants.move.answers_while_holding; }},
    {"keeps_late_writes", [](Mutants& mutants) -> bool& { return mutants.move.keeps_late_writes; }},
    {"repeats_copied_writes", [](Mutants& mutants) -> bool& { return mutants.move.repeats_copied_writes; }},
    {"watches_across_copy", [](Mutants& mutants) -> bool& { return mutants.move.watches_across_copy; }},
    {"serves_behind_kine", [](Mutants& mutants) -> bool& { return mutants.move.serves_behind; }},
    {"copies_other_kine", [](Mutants& mutants) -> bool& { return mutants.move.copies_other_history; }},
    {"forgets_grants", [](Mutants& mutants) -> bool& { return mutants.move.forgets_leases; }},
};

std::vector<std::string_view> NamesOf(std::span<const Named> table) {
  std::vector<std::string_view> names;
  for (const Named& mutant : table) names.push_back(mutant.name);
  return names;
}

class SpoiledView final : public storage::View {
 public:
  SpoiledView(std::shared_ptr<const storage::View> view, StoreMutants mutants)
      : view_(std::move(view)), mutants_(mutants) {}

  const storage::View& inner() const { return *view_; }

  api::Revision revision() const override { return view_->revision(); }
  std::shared_ptr<const storage::Rows> Freeze() const override { return view_->Freeze(); }
  api::Revision compacted() const override { return view_->compacted(); }
  int64_t logical_size() const override { return view_->logical_size(); }
  int64_t logical_size_in_use() const override { return view_->logical_size_in_use(); }
  uint64_t applied_index() const override { return view_->applied_index(); }
  void VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view)> visit) const override {
    view_->VisitLeaseKeys(id, visit);
  }
  absl::StatusOr<api::RangeResult> Range(const api::RangeRequest& request) const override {
    return view_->Range(request);
  }
  absl::StatusOr<api::RangeSlice> Slice(const api::RangeRequest& request, size_t bytes_max) const override {
    return view_->Slice(request, bytes_max);
  }
  absl::StatusOr<api::HashKvResult> HashKv(int64_t at, const std::atomic<bool>& stop) const override {
    if (mutants_.one_member_differs) {
      absl::StatusOr<api::HashKvResult> other = view_->HashKv(at, stop);
      if (other.ok()) other->hash ^= 1;
      return other;
    }
    const int64_t hashed = at == 0 ? view_->revision().value : at;
    if (!mutants_.hash_of_revision_before || hashed - 1 <= view_->compacted().value) return view_->HashKv(at, stop);
    absl::StatusOr<api::HashKvResult> result = view_->HashKv(hashed - 1, stop);
    if (result.ok()) result->hash_revision = hashed;
    return result;
  }
  absl::StatusOr<api::TxnResult> ReadTxn(const api::TxnRequest& request) const override {
    return view_->ReadTxn(request);
  }

  absl::StatusOr<storage::EventSlice> Events(std::string_view key, std::string_view range_end, api::Revision from,
                                             bool previous, size_t events_max) const override {
    absl::StatusOr<storage::EventSlice> slice = view_->Events(key, range_end, from, previous, events_max);
    if (!mutants_.tombstone_lost_at_compacted || !slice.ok() || slice->events == nullptr) return slice;
    auto fewer = std::make_shared<EventBatch>(*slice->events);
    std::erase_if(fewer->events, [compacted = view_->compacted()](const Event& event) {
      return event.type == Event::Type::kDelete && event.revision == compacted;
    });
    slice->events = std::move(fewer);
    return slice;
  }
  absl::StatusOr<api::Revision> VisitEventKeys(api::Revision from, size_t events_max,
                                               VisitEventKey visit) const override {
    return view_->VisitEventKeys(from, events_max, visit);
  }

 private:
  const std::shared_ptr<const storage::View> view_;
  const StoreMutants mutants_;
};

class SpoiledStateMachine final : public storage::StateMachine {
 public:
  SpoiledStateMachine(std::unique_ptr<StateMachine> machine, StoreMutants mutants, raft::Index known)
      : machine_(std::move(machine)), mutants_(mutants), known_(known) {}

  storage::ApplyOutcome Apply(std::span<const raft::Entry> turn, const storage::WantsPrevious& wants) override {
    std::vector<raft::Entry> entries(turn.begin(), turn.end());
    for (raft::Entry& entry : entries) {
      if (mutants_.ranges_skipped_in_replay && entry.index <= known_) SkipRanges(entry);
      if (mutants_.anonymous_is_root) LogInAsRoot(entry);
    }
    storage::ApplyOutcome outcome = machine_->Apply(entries, wants);
    if (mutants_.event_of_last_turn_again) outcome.events = WithEventOfLastTurn(outcome.events);
    return outcome;
  }

  raft::Index applied() const override { return machine_->applied(); }
  raft::Term applied_term() const override { return machine_->applied_term(); }
  std::shared_ptr<const storage::View> view() const override {
    const bool spoiled =
        mutants_.tombstone_lost_at_compacted || mutants_.hash_of_revision_before || mutants_.one_member_differs;
    return spoiled ? std::make_shared<SpoiledView>(machine_->view(), mutants_) : machine_->view();
  }
  std::vector<storage::LeaseInfo> Leases() const override { return machine_->Leases(); }
  std::optional<storage::LeaseInfo> FindLease(api::LeaseId id) const override { return machine_->FindLease(id); }
  void VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view)> visit) const override {
    machine_->VisitLeaseKeys(id, visit);
  }
  std::vector<api::AlarmMember> Alarms() const override { return machine_->Alarms(); }
  std::vector<api::Member> Members() const override { return machine_->Members(); }
  std::set<uint64_t> RemovedMembers() const override { return machine_->RemovedMembers(); }
  std::map<uint64_t, raft::LogEnd> LeftBehind() const override { return machine_->LeftBehind(); }
  std::map<std::string, std::string> Settings() const override { return machine_->Settings(); }
  std::vector<api::VotersRequest> VoterChanges() const override { return machine_->VoterChanges(); }
  std::vector<api::Admission> Admissions() const override { return machine_->Admissions(); }
  absl::StatusOr<storage::SnapshotFacts> Checkpoint(const std::string& folder) override {
    return machine_->Checkpoint(folder);
  }
  void Replace(std::shared_ptr<storage::Engine> engine) override { machine_->Replace(std::move(engine)); }
  std::optional<storage::PurgePlan> PlanPurge(const storage::View& view, size_t events_max) const override {
    const auto* spoiled = dynamic_cast<const SpoiledView*>(&view);
    return machine_->PlanPurge(spoiled != nullptr ? spoiled->inner() : view, events_max);
  }
  void RunPurge(const storage::PurgePlan& plan) override { machine_->RunPurge(plan); }
  const storage::ClusterFormat& command_format() const override { return machine_->command_format(); }
  std::optional<raft::Entry> configuration() const override { return machine_->configuration(); }
  absl::StatusOr<raft::Index> Flush() override { return machine_->Flush(); }
  absl::StatusOr<raft::Index> PersistedApplied() const override { return machine_->PersistedApplied(); }
  uint64_t digest() const override { return machine_->digest(); }
  std::shared_ptr<const api::AuthState> auth() const override { return machine_->auth(); }
  std::shared_ptr<const storage::MoveRecord> move_record() const override { return machine_->move_record(); }

 private:
  static void SkipRanges(raft::Entry& entry) {
    if (entry.type != raft::EntryType::kNormal || entry.data.empty()) return;
    storage::Command command = *storage::DecodeCommand(entry.data.view());
    auto* txn = std::get_if<api::TxnRequest>(&command.body);
    if (txn == nullptr) return;
    *txn = WithoutRanges(*txn);
    entry.data = raft::Bytes(storage::EncodeCommand(command));
  }

  static void LogInAsRoot(raft::Entry& entry) {
    if (entry.type != raft::EntryType::kNormal || entry.data.empty()) return;
    storage::Command command = *storage::DecodeCommand(entry.data.view());
    if (!std::holds_alternative<api::PutRequest>(command.body) || !command.caller.user.empty()) return;
    command.caller = UserClient::Root();
    entry.data = raft::Bytes(storage::EncodeCommand(command));
  }

  static api::TxnRequest WithoutRanges(const api::TxnRequest& txn) {
    api::TxnRequest stripped = txn;
    for (std::vector<api::RequestOp>* branch : {&stripped.success, &stripped.failure}) {
      std::erase_if(*branch, [](const api::RequestOp& op) { return std::holds_alternative<api::RangeRequest>(op); });
      for (api::RequestOp& op : *branch) {
        if (const auto* nested = std::get_if<std::shared_ptr<const api::TxnRequest>>(&op))
          op = std::make_shared<const api::TxnRequest>(WithoutRanges(**nested));
      }
    }
    return stripped;
  }

  std::shared_ptr<const EventBatch> WithEventOfLastTurn(std::shared_ptr<const EventBatch> events) {
    if (events == nullptr || events->events.empty()) return events;
    auto more = std::make_shared<EventBatch>(*events);
    if (last_.has_value()) more->events.insert(more->events.begin(), *last_);
    last_ = events->events.back();
    return more;
  }

  const std::unique_ptr<StateMachine> machine_;
  const StoreMutants mutants_;
  const raft::Index known_;
  std::optional<Event> last_;
};

}  // namespace

std::vector<std::string_view> MutantNames() { return NamesOf(kOfSingleNodes); }
std::vector<std::string_view> ClusterMutantNames() { return NamesOf(kOfClusters); }
std::vector<std::string_view> DisasterMutantNames() { return NamesOf(kOfDisasters); }
std::vector<std::string_view> RepairMutantNames() { return NamesOf(kOfRepairs); }
std::vector<std::string_view> UntidyMutantNames() { return NamesOf(kOfUntidy); }
std::vector<std::string_view> SpareMutantNames() { return NamesOf(kOfSpares); }
std::vector<std::string_view> ForwardingMutantNames() { return NamesOf(kOfForwarding); }
std::vector<std::string_view> HalfBrokenMutantNames() { return NamesOf(kOfHalfBroken); }
std::vector<std::string_view> SiteMutantNames() { return NamesOf(kOfSites); }
std::vector<std::string_view> PairMutantNames() { return NamesOf(kOfPairs); }
std::vector<std::string_view> PairSiteMutantNames() { return {"timeout_wins"}; }
std::vector<std::string_view> ArchiveMutantNames() { return NamesOf(kOfArchives); }
std::vector<std::string_view> MoveMutantNames() { return NamesOf(kOfMoves); }
std::vector<std::string_view> KineMutantNames() { return NamesOf(kOfKine); }

bool Plant(std::string_view name, Mutants* mutants) {
  for (const std::span<const Named> table :
       {std::span<const Named>(kOfSingleNodes), std::span<const Named>(kOfClusters),
        std::span<const Named>(kOfDisasters), std::span<const Named>(kOfRepairs), std::span<const Named>(kOfUntidy),
        std::span<const Named>(kOfSpares), std::span<const Named>(kOfSites), std::span<const Named>(kOfArchives),
        std::span<const Named>(kOfMoves), std::span<const Named>(kOfKine), std::span<const Named>(kOfForwarding),
        std::span<const Named>(kOfHalfBroken), std::span<const Named>(kOfPairs)}) {
    for (const Named& mutant : table) {
      if (mutant.name == name) return mutant.flag(*mutants) = true;
    }
  }
  return false;
}

std::unique_ptr<storage::StateMachine> Spoil(std::unique_ptr<storage::StateMachine> machine, StoreMutants mutants,
                                             raft::Index known) {
  const bool spoiled = mutants.ranges_skipped_in_replay || mutants.tombstone_lost_at_compacted ||
                       mutants.event_of_last_turn_again || mutants.hash_of_revision_before ||
                       mutants.one_member_differs || mutants.anonymous_is_root;
  if (!spoiled) return machine;
  return std::make_unique<SpoiledStateMachine>(std::move(machine), mutants, known);
}

}  // namespace regent::sim

#include "server/healing/health/spare_reports.h"

#include <algorithm>
#include <utility>

namespace regent::server {

SpareReports::Known& SpareReports::Find(uint64_t id, MonotonicTime now) {
  const auto found = spares_.find(id);
  if (found != spares_.end()) return found->second;
  return spares_.emplace(id, Known{.health = MemberHealth(options_.election_timeout, now), .heard = now}).first->second;
}

void SpareReports::Tick(const std::vector<storage::NodeRecord>& spares) {
  const MonotonicTime now = clock_.Read(loop_.Now());
  const Duration recent = kSilentAfter * options_.election_timeout;
  for (const storage::NodeRecord& spare : spares) {
    Known& known = Find(spare.id, now);
    Judgement& judgement = known.judgement;
    judgement.silence = now - known.heard;
    judgement.responds = known.reports && judgement.silence <= recent;
    judgement.has_twin = known.twin_heard.has_value() && now - *known.twin_heard <= recent;
    known.health.Observe(now, judgement.responds && !judgement.has_twin, {}, {});
    judgement.ready = known.health.ready();
    judgement.lost = known.health.lost();
  }
  if (spares_.size() == spares.size()) return;
  std::erase_if(spares_, [&spares](const auto& known) {
    return std::ranges::count(spares, known.first, &storage::NodeRecord::id) == 0;
  });
}

void SpareReports::OnReport(uint64_t id, SpareReport report) {
  const MonotonicTime now = clock_.Read(loop_.Now());
  Known& known = Find(id, now);
  if (const uint64_t last = known.judgement.report.process; known.reports && report.process != last) {
    if (std::exchange(known.former_process, last) == report.process) known.twin_heard = now;
  }
  known.reports = true;
  known.heard = now;
  known.judgement.report = std::move(report);
}

uint8_t SpareReports::Readable(uint64_t id) const {
  const Judgement& judgement = Judge(id);
  if (judgement.responds) return judgement.report.command_format;
  return judgement.lost ? UINT8_MAX : 0;
}

std::vector<uint8_t> SpareReports::ReadableByEach(const std::vector<storage::NodeRecord>& spares) const {
  std::vector<uint8_t> readable;
  readable.reserve(spares.size());
  for (const storage::NodeRecord& spare : spares) readable.push_back(Readable(spare.id));
  return readable;
}

const SpareReports::Judgement& SpareReports::Judge(uint64_t id) const {
  const auto found = spares_.find(id);
  return found == spares_.end() ? unknown_ : found->second.judgement;
}

}  // namespace regent::server

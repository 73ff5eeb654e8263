// Starts and stops the *duties*, the work that only the leader does, and tells whether this member acts as the leader.
//
// Raft's role is not enough for that. A new leader acts only when it has applied an entry of its own term, because its
// store may lack committed entries until then.
//
// A duty that must react to a change of leadership registers with Add. A periodic duty instead keeps its timer running
// on every member, so that a new leader continues the intervals, and checks leads() when the timer is due.
//
// Owner: the raft loop.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "raft/types.h"

namespace regent::server {

class Leadership {
 public:
  // Either function may be null.
  struct Duty {
    std::function<void(raft::Term)> start;
    std::function<void()> stop;  // also runs if the duty has not started
  };

  // Duties start in the order of these calls, and stop in the reverse order. Call it before the loops run.
  void Add(Duty duty) { duties_.push_back(std::move(duty)); }

  // Call it when this member leads `term` and has applied an entry of that term. leads() is already true when the
  // duties start.
  void Begin(raft::Term term) {
    leads_ = true;
    for (const Duty& duty : duties_) {
      if (duty.start) duty.start(term);
    }
  }

  // Call it after every change to a role other than leader. leads() is already false when the duties stop.
  void End() {
    leads_ = false;
    for (auto duty = duties_.rbegin(); duty != duties_.rend(); ++duty) {
      if (duty->stop) duty->stop();
    }
  }

  bool leads() const { return leads_; }

 private:
  std::vector<Duty> duties_;
  bool leads_ = false;
};

}  // namespace regent::server

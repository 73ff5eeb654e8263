#include "tests/sim/wires.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace regent::sim {

std::string Wires::NewAddress() {
  ++addresses_;
  return absl::StrCat("10.0.", addresses_ / 250, ".", addresses_ % 250);
}

Plug* Wires::Find(const std::string& address) {
  const auto found = std::ranges::find(plugs_, address, &Plug::address);
  return found == plugs_.end() ? nullptr : &*found;
}

void Wires::Heal() {
  cut_.clear();
  narrow_.clear();
  delay_ = kUsualDelay;
  for (Plug& plug : plugs_) {
    plug.bytes_per_second = 0;
    plug.is_isolated = plug.accepts_no_connections = false;
  }
}

bool Wires::Passes(const Plug& from, const Plug& to) const {
  return from.has_power && to.has_power && !from.is_isolated && !to.is_isolated && !to.accepts_no_connections &&
         from.is_elsewhere == to.is_elsewhere && !cut_.contains({&from, &to});
}

Duration Wires::Delay() {
  return delay_.first + Duration(Draw(static_cast<uint64_t>((delay_.second - delay_.first).count()) + 1));
}

void Wires::Ask(Plug& from, const std::string& address, Duration timeout, std::function<void(PeerPort&, Reply)> serve,
                const std::function<void()>& failed) {
  const auto is_over = std::make_shared<bool>(false);
  const Loop::TimerId timer = loop_->PostAfter(timeout, [is_over, failed] {
    *is_over = true;
    failed();
  });
  // The handshake takes a round trip.
  loop_->PostAfter(Delay() + Delay() + Delay(), [=, this, &from, serve = std::move(serve)] {
    Plug* const to = Find(address);
    if (*is_over || to == nullptr || !Passes(from, *to)) return;
    const Reply reply = [=, this, &from](std::function<void()> on_answer) {
      loop_->PostAfter(Delay(), [=, this, &from, on_answer = std::move(on_answer)] {
        if (!Passes(from, *to) || std::exchange(*is_over, true)) return;
        loop_->Cancel(timer);
        on_answer();
      });
    };
    if (!to->is_bound) return reply(failed);
    if (to->port != nullptr) serve(*to->port, reply);
  });
}

void Wires::Broadcast(const Plug& from, const std::string& bytes) {
  for (Plug& to : plugs_) {
    const auto inbox = to.broadcasts.lock();
    if (inbox != nullptr && Passes(from, to)) inbox->push_back({bytes, from.address});
  }
}

}  // namespace regent::sim

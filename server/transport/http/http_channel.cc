#include "server/transport/http/http_channel.h"

namespace regent::server {

void HttpChannel::Listen(std::function<void()> on_change) {
  {
    const MutexLock lock(mutex_);
    if (!is_closed_) return on_change_.swap(on_change);
  }
  on_change();
}

void HttpChannel::Write(std::string piece) {
  {
    const MutexLock lock(mutex_);
    if (is_closed_ || output_.is_last) return;
    unsent_.Set(unsent_.bytes() + piece.size());
    output_.pieces.push_back(std::move(piece));
    if (output_.pieces.size() > 1) return;
  }
  on_output_();
}

void HttpChannel::End() {
  std::function<void()> released;
  {
    const MutexLock lock(mutex_);
    output_.is_last = true;
    released.swap(on_change_);
  }
  on_output_();
}

void HttpChannel::SetPieceAtStop(std::string piece) {
  const MutexLock lock(mutex_);
  piece_at_stop_ = std::move(piece);
}

void HttpChannel::OnServerStop() {
  const MutexLock lock(mutex_);
  if (piece_at_stop_.empty() || std::exchange(output_.is_last, true)) return;
  output_.pieces.push_back(std::exchange(piece_at_stop_, {}));
}

size_t HttpChannel::unsent_bytes() const {
  const MutexLock lock(mutex_);
  return unsent_.bytes();
}

bool HttpChannel::is_closed() const {
  const MutexLock lock(mutex_);
  return is_closed_;
}

HttpChannel::Input HttpChannel::Read() {
  Input input;
  {
    const MutexLock lock(mutex_);
    input = {.bytes = std::exchange(input_.bytes, {}), .end = input_.end};
  }
  if (!input.bytes.empty()) on_output_();
  return input;
}

void HttpChannel::AddInput(std::string_view bytes, std::optional<absl::Status> end) {
  if (bytes.empty() && !end.has_value()) return;
  std::function<void()> on_change;
  {
    const MutexLock lock(mutex_);
    if (input_.end.has_value()) return;
    if (input_.bytes.empty()) on_change = on_change_;
    input_.bytes.append(bytes);
    input_.end = std::move(end);
  }
  if (on_change != nullptr) on_change();
}

size_t HttpChannel::unread_bytes() const {
  const MutexLock lock(mutex_);
  return input_.bytes.size();
}

HttpChannel::Output HttpChannel::Take() {
  Output taken;
  std::function<void()> on_change;
  {
    const MutexLock lock(mutex_);
    taken = {.pieces = std::exchange(output_.pieces, {}), .is_last = output_.is_last};
    unsent_.Set(0);
    if (!taken.pieces.empty()) on_change = on_change_;
  }
  if (on_change != nullptr) on_change();
  return taken;
}

void HttpChannel::Close() {
  std::function<void()> on_change;
  {
    const MutexLock lock(mutex_);
    is_closed_ = true;
    output_.pieces.clear();
    unsent_.Set(0);
    on_change.swap(on_change_);
  }
  if (on_change != nullptr) on_change();
}

}  // namespace regent::server

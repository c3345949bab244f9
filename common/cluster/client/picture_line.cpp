#include "common/cluster/client/picture_line.hpp"

#include <algorithm>
#include <utility>

namespace hyps::client {

void PictureLine::add(const JobId& job, Blob frame) {
  const std::lock_guard lock(mutex_);
  const bool is_here = std::any_of(waiting_.begin(), waiting_.end(),
                                   [&](const auto& other) { return other.job == job; });
  if (!is_here) waiting_.push_back({job, std::move(frame)});
}

bool PictureLine::contains(const JobId& job) {
  const std::lock_guard lock(mutex_);
  return std::ranges::count(waiting_, job, &Entry::job) > 0;
}

void PictureLine::remove(const JobId& job) {
  const std::lock_guard lock(mutex_);
  const auto at = std::ranges::find(waiting_, job, &Entry::job);
  if (at != waiting_.end() && !(first_ && at == waiting_.begin())) waiting_.erase(at);
}

Blob PictureLine::next(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  while (!waiting_.empty()) {
    if (!first_) {
      const protocol::TaskKey task{waiting_.front().job, {}, {}};
      first_.emplace(next_stream_++, task, 0, "", waiting_.front().frame);
    }
    if (auto chunk = first_->next(bytes)) return protocol::encode(std::move(*chunk));
    first_.reset();
    waiting_.pop_front();
  }
  return {};
}

}  // namespace hyps::client

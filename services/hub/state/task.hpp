// Task: one partition of a running job. Its state changes only here (README.md, "Tasks").
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "services/hub/state/attempt.hpp"

namespace hyps::hub {

class Task {
 public:
  enum class State {
    idle,        // It waits for its inputs or a worker. It may have one chained attempt.
    voting,      // Its replicas have it, and there is no verdict yet. The ballot has the attempts.
    dispatched,  // It has one attempt, or two if the first is late.
    storing,     // The outputs of its only attempt are being written.
    stored,
  };

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is(State state) const { return state_ == state; }
  [[nodiscard]] std::int64_t failures() const { return failures_; }
  [[nodiscard]] std::int64_t losses() const { return losses_; }  // Workers that vanished with it.
  // Whether a tile takes its neighbours' overlaps as inputs. All its attempts do the same.
  [[nodiscard]] bool reuses() const { return reuses_; }
  [[nodiscard]] bool is_due(Milliseconds now) const { return not_before_ <= now; }

  // The attempts that were assigned to workers. A chained attempt is not among them.
  [[nodiscard]] std::span<const Attempt> attempts() const {
    return std::span(attempts_).first(is(State::idle) ? 0 : attempts_.size());
  }
  // The workers of those attempts, for a loop that may end them.
  [[nodiscard]] std::vector<WorkerId> workers() const {
    std::vector<WorkerId> ids;
    for (const Attempt& attempt : attempts()) ids.push_back(attempt.worker);
    return ids;
  }
  [[nodiscard]] const Attempt* with(const WorkerId& worker) const {
    const auto at = std::ranges::find(attempts(), worker, &Attempt::worker);
    return at == attempts().end() ? nullptr : &*at;
  }
  Attempt* with(const WorkerId& worker) {
    return const_cast<Attempt*>(std::as_const(*this).with(worker));
  }
  // The worker's attempt, if the task is dispatched and so awaits its outputs.
  Attempt* running_on(const WorkerId& worker) {
    return is(State::dispatched) ? with(worker) : nullptr;
  }
  // The attempt that a worker has started without an assignment (dispatch/ahead.hpp).
  [[nodiscard]] const Attempt* chained() const {
    return is(State::idle) && !attempts_.empty() ? attempts_.data() : nullptr;
  }
  Attempt* chained() { return const_cast<Attempt*>(std::as_const(*this).chained()); }

  void set_reuse(bool reuses) { reuses_ = reuses; }                  // REQUIRES: idle.
  void chain(Attempt attempt) { attempts_ = {std::move(attempt)}; }  // REQUIRES: idle.
  Attempt unchain() { return std::move(std::exchange(attempts_, {}).front()); }
  void begin_vote() {
    attempts_.clear();
    state_ = State::voting;
  }
  Attempt& dispatch(Attempt attempt) {
    if (!is(State::dispatched)) attempts_.clear();
    state_ = State::dispatched;
    return attempts_.emplace_back(std::move(attempt));
  }
  void begin_storing() { state_ = State::storing; }
  void mark_stored() { state_ = State::stored; }
  void end_attempt(const WorkerId& worker) {  // REQUIRES: `worker` is not part of the attempt.
    std::erase_if(attempts_, [&](const Attempt& attempt) { return attempt.worker == worker; });
  }
  void end_attempts() { attempts_.clear(); }
  // The task becomes idle, unless another attempt is still running.
  void requeue() {
    if (!attempts_.empty()) return;
    state_ = State::idle;
    reuses_ = false;
  }
  // Discards all progress, but keeps the counts of failures and losses.
  void redo() {
    attempts_.clear();
    state_ = State::idle;
    reuses_ = false;
    not_before_ = {};
    is_checked.reset();
  }
  void reset() { *this = Task(); }

  void count_failure() { ++failures_; }
  void count_loss() { ++losses_; }
  void postpone(Milliseconds until) { not_before_ = until; }
  void restart_timeouts(Milliseconds now) {
    for (Attempt& attempt : attempts_) attempt.given = attempt.done_at = now;
  }

  // Drawn once: of a trusted worker's results one in check_one_in is checked by its replicas.
  std::optional<bool> is_checked;

 private:
  State state_ = State::idle;
  bool reuses_ = false;
  std::vector<Attempt> attempts_;
  Milliseconds not_before_{0};
  std::int64_t failures_ = 0;
  std::int64_t losses_ = 0;
};

}  // namespace hyps::hub

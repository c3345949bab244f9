// Attempt: one worker's execution of a task, whether alone, as a replica or chained to another
// task.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"
#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/protocol/worker.hpp"

namespace hyps::hub {

constexpr Milliseconds kAskAgain{1000};  // not sooner, whatever comes in vain

// How long the worker is believed to have the task without saying so. Heartbeats that list it renew
// the lease; when it has run out, the order is sent again.
struct Lease {
  Milliseconds sent{0};     // the order, the last time
  Milliseconds renewed{0};  // that, or the last heartbeat that listed the task
  int lapses = 0;           // in a row

  void begin(Milliseconds now) {
    sent = renewed = now;
    lapses = 0;
  }
  void renew(Milliseconds now) {
    renewed = now;
    lapses = 0;
  }
  void lapse(Milliseconds now) {
    sent = renewed = now;
    ++lapses;
  }
  // Longer each time: on a slow link the order may wait behind what was sent before.
  [[nodiscard]] bool has_lapsed(Milliseconds now, Milliseconds term) const {
    constexpr int kMostDoublings = 5;
    return now - renewed > term * (1 << std::min(lapses, kMostDoublings));
  }
};

// pending ──report──▶ reported ──receive, for each output──▶ complete
// Outputs may also arrive before the report. A replica's report is its vote.
struct Attempt {
  struct Received {
    Blob data;
    Digest digest;
    compression::Pieces pieces = {};
  };
  WorkerId worker;
  Epoch epoch = 0;
  Milliseconds given{0};
  double queued_ms = 0;                      // The expected wait behind the worker's other tasks.
  std::optional<double> turnaround_ms = {};  // As predicted when it was given.
  bool as_suspect = false;                   // when it was given
  Lease lease = {};
  Digest made_of = {};  // of the inputs that were last assigned: another result is not of this task
  // Some of its inputs are not sent: another task there has them.
  bool shares = false;
  std::set<std::string> kept = {};              // Outputs that do not return from the worker.
  std::optional<protocol::TaskDone> done = {};  // as the worker has said; a replica's vote
  std::optional<Milliseconds> told = {};        // when it has said so first
  std::optional<Milliseconds> sent = {};        // when the last large input had left
  Milliseconds done_at{0};                      // The timeout for the outputs starts here.
  std::map<std::string, Received> received = {};

  // Replicas only:
  std::string arithmetic = {};  // of the process that voted; its worker may be another one by now
  std::string failure = {};     // not empty: it is out, and why; a vote it has given stays
  bool holds_credit = true;     // until its vote can no longer matter, or the result is stored
  bool shown = false;           // its outputs go to the voter
  bool judged = false;          // its reputation has had this vote
  bool doubted = false;         // a quorum agrees, and only its values can tell whether with it

  bool is_late = false;     // Another replica is asked in its place, but it may still vote.
  bool has_joined = false;  // It was added to an open ballot, and did not wait for a credit.
  bool gives_secure_digests = false;
  std::map<std::string, Digest> secure_digests = {};  // As announced, or as first received.

  void request(const Digest& inputs, Milliseconds now) {
    made_of = inputs;
    lease.sent = now;
  }
  // Returns false if the worker has reported before.
  bool report(const protocol::TaskDone& message, Milliseconds now) {
    const bool is_first = !std::exchange(done, message);
    if (is_first) told = done_at = now;
    return is_first;
  }
  void receive(const bus::Arrival& output) {
    received.insert_or_assign(output.tensor, Received{output.data, output.digest, output.pieces});
  }
  void withdraw(std::string why) { failure = std::move(why); }
  // These two return false if they were called before.
  bool release_credit() { return std::exchange(holds_credit, false); }
  bool judge() { return !std::exchange(judged, true); }

  [[nodiscard]] bool may_ask_again(Milliseconds now) const { return now - lease.sent >= kAskAgain; }
  [[nodiscard]] bool is_awaited() const { return !done && failure.empty(); }
  // A verdict on it may still come.
  [[nodiscard]] bool is_open() const { return failure.empty() && (!done || doubted); }
  // Whether both have announced the same digest for different bytes, which is no accident.
  [[nodiscard]] bool collides_with(const Attempt& other) const {
    return done && other.done && std::ranges::any_of(done->outputs, [&](const auto& output) {
             const auto own = secure_digests.find(output.tensor);
             const auto others = other.secure_digests.find(output.tensor);
             return own != secure_digests.end() && others != other.secure_digests.end() &&
                    own->second != others->second &&
                    std::ranges::count(other.done->outputs, output) > 0;
           });
  }
  [[nodiscard]] bool is_complete() const {
    return done && std::ranges::all_of(done->outputs, [&](const auto& output) {
             return received.contains(output.tensor) || kept.contains(output.tensor);
           });
  }
};

}  // namespace hyps::hub

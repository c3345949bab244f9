// A worker that computes texts: an output names its tensor and the digest of the inputs.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/cluster/messaging/stream.hpp"
#include "common/plan/partition/plan.hpp"
#include "services/hub/events.hpp"

namespace hyps::hub {

using protocol::TaskKey;
using Step = protocol::TaskAssignment::Step;

// The first step of an assignment, or null for another message.
inline const Step* step_in(const std::optional<protocol::Message>& message) {
  const auto* assignment = message ? std::get_if<protocol::TaskAssignment>(&*message) : nullptr;
  return assignment == nullptr ? nullptr : &assignment->steps.front();
}

// What a partition makes of its inputs, by tensor. The oracle of whole runs too.
std::map<std::string, Blob> compute(const partition::Partition& partition,
                                    const std::map<std::string, Blob>& inputs);

class FakeWorker {
 public:
  FakeWorker(const partition::Plan* plan, const std::string& id, bool safe,
             std::uint64_t incarnation);

  // Each returns what it sends to the hub.
  std::vector<Event> hello() const;
  std::vector<Event> on_message(const protocol::Message& message, Milliseconds now);
  std::vector<Event> on_input(const TaskKey& key, Epoch epoch, const std::string& tensor,
                              const Blob& data, Milliseconds now);
  std::vector<Event> heartbeat(Milliseconds now);
  void do_everything() { fuses = goes_on = asks_for_shared = true; }
  [[nodiscard]] std::size_t kept() const { return kept_.size(); }  // results, in case
  [[nodiscard]] Peer peer() const { return {bus::Role::worker, info.id.text}; }

  protocol::WorkerInfo info;
  std::optional<protocol::Assign> assign;
  std::map<TaskKey, int> computed;
  // Tests may have it fail, or keep its results to itself.
  std::optional<protocol::TaskFailure> fail_with;
  bool mute = false;
  // Most tests follow one task at a time, so these three are off by default.
  bool fuses = false;
  bool goes_on = false;  // Otherwise it drops chained steps, and the hub assigns them again.
  bool asks_for_shared = false;  // Otherwise it waits for a shared input that it lacks.
  std::vector<std::string> sources;
  Milliseconds input_timeout{5000};
  std::uint64_t compute_us = 1500;  // that each task takes, as it says
  bool lie_about_digests = false;
  // What it makes of a right output before it announces and sends it; of what it has announced.
  std::function<Blob(const Blob& right)> lie;
  std::function<Blob(const Blob& announced)> send_instead;
  // Its wrong outputs have the digests of the right ones, as if it had computed a collision.
  bool forges_digests = false;
  bool withholds_secure_digests = false;

 private:
  struct Held {
    Epoch epoch = 0;
    std::optional<Step> run;
    std::map<std::string, Blob> received;
    std::vector<std::pair<protocol::TensorRef, Blob>> outputs;
    Milliseconds touched{0};
  };
  // nullptr: it is not here yet.
  const Blob* input_of(const TaskKey& key, const Held& held,
                       const protocol::TensorRef& wanted) const;
  std::vector<Event> try_compute(const TaskKey& key, Held& held);
  // With what it has just made of the job.
  std::vector<Event> go_on(const JobId& job);
  std::vector<Event> results(const TaskKey& key, const Held& held);

  const partition::Plan* plan_;
  std::map<TaskKey, Held> held_;
  std::vector<Step> next_;
  struct Kept {
    TaskKey made_by;
    Blob data;
  };
  std::map<std::pair<JobId, std::string>, Kept> kept_;  // what it made and nobody waits for
  std::uint64_t last_stream_ = 0;
};

}  // namespace hyps::hub

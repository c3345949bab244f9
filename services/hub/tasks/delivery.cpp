#include "services/hub/tasks/delivery.hpp"

#include <algorithm>
#include <set>

#include "services/hub/jobs/migration.hpp"
#include "services/hub/scheduler/resident.hpp"
#include "services/hub/scheduler/shared_inputs.hpp"
#include "services/hub/tasks/relays.hpp"

namespace hyps::hub {

void send_request(State& s, const TaskPlace& at, Attempt& attempt, Inputs inputs,
                  bool digests_only) {
  const Job& job = *at.job;
  protocol::Run run{at.key(), attempt.epoch, inputs_of(job, at.partition()), digests_only};
  std::set<std::string> held;
  if (inputs == Inputs::missing) {
    held = use_relays(s, job, run.task, attempt.worker, attempt.epoch);
    for (const std::string& tensor : shared_inputs(s, job, at.plan(), at.index, attempt.worker)) {
      if (held.insert(tensor).second) run.shared.push_back(tensor);
    }
  }
  const bool shares = std::ranges::any_of(
      run.shared, [&](const std::string& tensor) { return !job.resident.contains(tensor); });
  // The hub cannot send these.
  for (const protocol::TensorRef& input : run.inputs) {
    if (job.resident.contains(input.tensor) && held.insert(input.tensor).second)
      run.shared.push_back(input.tensor);
  }
  run.shared.insert(run.shared.end(), attempt.resident.begin(), attempt.resident.end());
  attempt.request(protocol::digest_of_inputs(run.inputs), s.now.steady);
  s.io.send_worker(attempt.worker, run);
  if (inputs == Inputs::none) return;
  attempt.shares = shares;
  for (const protocol::TensorRef& input : run.inputs) {
    if (held.contains(input.tensor)) continue;
    s.io.emit(SendCheckpoint{attempt.worker, run.task, attempt.epoch, input});
  }
}

void on_lacking(State& s, const WorkerId& worker, const protocol::Lacking& lacking) {
  const auto at = s.jobs.find_task(lacking.task);
  Attempt* attempt = at ? at->task().running_on(worker) : nullptr;
  if (attempt == nullptr || attempt->epoch != lacking.epoch) return;
  // The message does not name the input. Only after all others were sent must it be a resident one.
  if (attempt->shares) return send_request(s, *at, *attempt, Inputs::all);
  if (has_resident_inputs(*at->job, at->partition())) restart_job(s, *at->job);
}

void on_input_sent(State& s, const InputSent& input) {
  s.plans.note_traffic(input.task, input.tensor, Way::input,
                       {input.worker, input.bytes, input.wire_bytes});
  const auto at = s.jobs.find_task(input.task);
  Attempt* attempt = at ? at->task().with(input.worker) : nullptr;
  if (attempt == nullptr) attempt = s.ballots.find_replica(input.task, input.worker);
  if (attempt != nullptr && input.at >= attempt->given) attempt->sent = input.at;
}

}  // namespace hyps::hub

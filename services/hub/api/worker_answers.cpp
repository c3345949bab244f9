#include "services/hub/api/worker_answers.hpp"

#include <nlohmann/json.hpp>

#include "services/hub/api/status.hpp"
#include "services/hub/workers/telemetry.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

json reputation_json(const State& s, const WorkerId& worker) {
  const voting::Reputation& r = s.workers.reputation(worker);
  return {{"worker", worker.text},
          {"agreements", r.agreements},
          {"agreements_in_a_row", r.in_a_row},
          {"lies", r.lies},
          {"quarantined", r.quarantined}};
}

// What it says itself, and what only the hub can see.
std::string problem_of(const State& s, const Worker& worker) {
  constexpr Milliseconds kTold{60'000};
  if (!worker.twin_heard || s.now.steady - *worker.twin_heard > kTold)
    return worker.problem.empty() ? failure_of(s, worker.info.id) : worker.problem;
  return "two processes have this name and keep disconnecting each other: give each a unique id" +
         (worker.problem.empty() ? "" : "; " + worker.problem);
}

json list_of(const std::vector<WorkerId>& workers) {
  json names = json::array();
  for (const WorkerId& worker : workers) names.push_back(worker.text);
  return names;
}

json spot_checks_json(const State& s) {
  constexpr const char* kOutcomes[] = {"right", "wrong", "unfinished"};
  json notes = json::array();
  const auto& all = s.spot_checks.notes;
  for (auto note = all.rbegin(); note != all.rend(); ++note) {
    notes.push_back({{"unix_ms", note->unix_ms},
                     {"model", note->model.text},
                     {"job", note->job.text},
                     {"image", note->image},
                     {"outcome", kOutcomes[static_cast<int>(note->outcome)]},
                     {"liars", list_of(note->liars)},
                     {"took_part", list_of(note->took_part)},
                     {"detail", note->detail}});
  }
  return notes;
}

}  // namespace

json votes_json(const State& s) {
  json verdicts = json::array();
  for (auto note = s.ballots.verdicts().rbegin(); note != s.ballots.verdicts().rend(); ++note) {
    verdicts.push_back({{"unix_ms", note->unix_ms},
                        {"job", note->task.job.text},
                        {"partition", note->task.partition.text},
                        {"agree", list_of(note->agree)},
                        {"differ", list_of(note->differ)},
                        {"detail", note->detail}});
  }
  json workers = json::array();
  for (const auto& [id, worker] : s.workers) {
    if (!is_accelerator(worker)) workers.push_back(reputation_json(s, id));
  }
  return {{"verdicts", verdicts},
          {"workers", workers},
          {"voters", s.ballots.voters()},
          {"spot_checks", spot_checks_json(s)}};
}

json worker_json(const State& s, const Worker& worker) {
  json loaded = json::array();
  for (const auto& name : worker.loaded) {
    if (name.text.find('=') == std::string::npos) loaded.push_back(name.text);
  }
  json assigned = json::array();
  if (worker.assigned) {
    for (const auto& partition : worker.assigned->partitions) {
      assigned.push_back(partition.plan.text + "/" + partition.partition.text);
    }
  }
  json model_gflops = json::object();
  for (const auto& pace : model_paces_of(worker)) model_gflops[pace.model.text] = pace.gflops;
  const protocol::Condition condition = condition_of(s.workers, worker);
  return {{"id", worker.info.id.text},
          {"online", worker.online},
          {"draining", worker.draining},
          {"zone", worker.info.safe_zone ? "safe" : "open"},
          {"sources", worker.sources},
          {"capabilities", worker.capabilities.names},
          {"isa", worker.info.isa},
          {"arithmetic", worker.info.arithmetic},
          {"cores", worker.info.cores},
          {"memory_bytes", worker.info.memory_bytes},
          {"resident_bytes", worker.resident_bytes},
          {"arriving_bytes_per_s", worker.arriving_rate},
          {"link_out_bytes_per_s", condition.sending_rate},
          {"link_in_bytes_per_s", condition.arriving_rate},
          {"round_trip_ms", condition.round_trip_s * 1000},
          {"slowdown", condition.slowdown},
          {"gflops", worker.device.gflops},
          {"model_gflops", model_gflops},
          {"machine", worker.device.machine},
          {"part_of_machine", worker.device.part_of_machine},
          {"loaded", loaded},
          {"assigned", assigned},
          {"tasks", worker.credits.size()},
          {"done", worker.done},
          {"compute_ms", static_cast<double>(worker.compute_us) / 1000.0},
          {"problem", problem_of(s, worker)},
          {"reputation", reputation_json(s, worker.info.id)}};
}

}  // namespace hyps::hub

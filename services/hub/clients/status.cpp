#include "services/hub/clients/status.hpp"

// The summary on hyps/status.
#include <nlohmann/json.hpp>

#include "common/bus/topics.hpp"
#include "services/hub/clients/advice.hpp"
#include "services/hub/clients/home_assistant.hpp"
#include "services/hub/files/rot.hpp"
#include "services/hub/jobs/admission.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/votes/spot_checks.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

constexpr Milliseconds kStatusPause{500};
// A failed write is shown for so long, or until one succeeds.
constexpr Milliseconds kWriteProblemShown{10'000};

}  // namespace

std::string problem_of(const State& s) {
  if (std::string reason = overload_reason(s); !reason.empty()) return reason;
  if (!s.write_problem.empty()) {
    return "the store cannot be written (disk full?): " + s.write_problem;
  }
  return {};
}

std::string problem_of(const State& s, const protocol::ModelRecord& model) {
  const bool loads = model.state == "waiting" && model.problem.empty();
  std::string problem = loads ? "workers are loading the model" : model.problem;
  for (const std::string& more :
       {damage_of(s, model), spot_check_problem(s, model.name), queue_problem(s, model.name)}) {
    if (!more.empty()) problem += (problem.empty() ? "" : "; ") + more;
  }
  return problem;
}

json status_json(const State& s) {
  std::int64_t online = 0;
  for (const auto& [id, worker] : s.workers) online += worker.online ? 1 : 0;
  json models = json::array();
  Totals totals;
  for (const auto& [name, model] : s.models) {
    const protocol::ModelRecord& last = last_deployed(s, model);
    models.push_back(
        {{"name", name.text}, {"state", last.state}, {"problem", problem_of(s, last)}});
  }
  for (const auto& [name, counted] : s.totals) {
    totals.done += counted.done;
    totals.failed += counted.failed;
    totals.superseded += counted.superseded;
  }
  JobCounts jobs;
  for (const auto& [name, counted] : count_jobs(s)) {
    jobs.waiting += counted.waiting;
    jobs.running += counted.running;
  }
  const std::string problem = problem_of(s);
  std::string trouble;  // that jobs go on with
  for (const auto& [name, model] : s.models) {
    for (const std::string& found : {damage_of(s, model), spot_check_problem(s, name)}) {
      if (!found.empty()) trouble += (trouble.empty() ? "" : "; ") + name.text + ": " + found;
    }
  }
  auto advice = advice_of(s);
  for (const std::string& warning : label_warnings(s)) advice.push_back(warning);
  json quarantined = json::array();
  for (const auto& [id, reputation] : s.reputations) {
    if (reputation.quarantined) quarantined.push_back(id.text);
  }
  return {{"unix_ms", s.now.unix_ms},
          {"release", HYPS_VERSION},
          {"capabilities", protocol::hub_capabilities().names},
          {"advice", advice},
          {"disk_written_bytes_per_day", std::llround(s.disk_usage.bytes_per_day())},
          {"disk_bytes_per_s", std::llround(s.disk_usage.sync_rate())},
          {"link_bytes_per_s", s.config.link_mbit * 125'000},
          {"workers_online", online},
          {"workers_quarantined", quarantined},
          {"votes_open", s.ballots.size()},
          {"voters", s.voters.size()},
          {"workers_offline", static_cast<std::int64_t>(s.workers.size()) - online},
          {"models", models},
          {"jobs_waiting", jobs.waiting},
          {"jobs_running", jobs.running},
          {"jobs_done", totals.done},
          {"jobs_failed", totals.failed},
          {"jobs_superseded", totals.superseded},
          {"accepting", problem.empty()},
          {"problem", problem.empty() ? trouble : problem},
          {"dropped_frames", s.dropped_frames}};
}

void publish_status(State& s) {
  if (!s.write_problem.empty() && s.retries.empty() &&
      s.now.steady - s.write_failed_at >= kWriteProblemShown) {
    s.write_problem.clear();
    s.status_due = true;
  }
  if (!s.connected || !s.status_due || s.now.steady - s.status_sent < kStatusPause) return;
  s.status_due = false;
  s.status_sent = s.now.steady;
  s.publish(bus::kClusterStatus, dump(status_json(s)), true);
}

}  // namespace hyps::hub

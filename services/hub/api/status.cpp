#include "services/hub/api/status.hpp"

// The summary on hyps/status.
#include <fmt/format.h>

#include <cmath>

#include "common/api/admin/faults.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/board.hpp"
#include "common/cluster/protocol/version.hpp"
#include "services/hub/api/advice.hpp"
#include "services/hub/api/model_answers.hpp"
#include "services/hub/api/outage.hpp"
#include "services/hub/files/rot.hpp"
#include "services/hub/jobs/intake.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/verification/spot_checker.hpp"
#include "services/hub/workers/refused_peers.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kStatusPause{500};
constexpr Milliseconds kFrameRatePause{1500};

bool has_frames(const State& s) { return s.frame_load.totals(s.now.steady).asked_fps > 0; }

// What keeps the cluster from serving all frames, or "".
const char* limit_of(const State& s, const protocol::CameraReport& cameras, double computed_fps) {
  constexpr double kSlowMs = 300;
  constexpr double kNotableShare = 0.3;
  if (computed_fps >= s.frame_load.needed_fps(s.now.steady)) return "";
  const bool is_late =
      static_cast<double>(s.lag.count()) > kSlowMs || std::ranges::any_of(s.offers, [](auto& one) {
        return one.second.offers() > 0 && one.second.round_trip_ms() > kSlowMs;
      });
  if (is_late) return s.frame_load.backlog_share() > kNotableShare ? "hub" : "link";
  if (cameras.skipping > 0 && s.frame_load.idle_share() > kNotableShare) return "decoding";
  return computed_fps < s.frame_load.steadily_needed_fps(s.now.steady) ? "workers" : "";
}

double hundredths(double value) { return std::round(value * 100) / 100; }

reply::Frames frame_rates(const State& s) {
  const protocol::CameraReport cameras = s.frame_load.totals(s.now.steady);
  const double computed_fps = s.frame_load.computed_fps(s.now.steady);
  return {hundredths(cameras.asked_fps), hundredths(computed_fps), hundredths(cameras.reused_fps),
          limit_of(s, cameras, computed_fps)};
}

void add_gateways(const GatewayTable::Health& health, reply::ClusterStatus& status) {
  for (const auto& [name, gateway] : health.gateways) {
    status.gateways.push_back(
        {name, gateway.id == name ? "" : gateway.id, gateway.is_online, gateway.zmq});
  }
  if (health.cameras.empty()) return;
  status.cameras = {{"starting", 0}, {"online", 0}, {"failed", 0}, {"unknown", 0}};
  for (const auto& [name, camera] : health.cameras) {
    ++status.cameras[enum_name(camera.state)];
    if (!camera.rechecks) continue;
    reply::Rechecks& sum = status.rechecks ? *status.rechecks : status.rechecks.emplace();
    sum.confirmed += camera.rechecks->confirmed;
    sum.rejected += camera.rechecks->rejected;
    sum.late += camera.rechecks->late;
    sum.per_minute = hundredths(sum.per_minute + camera.rechecks->per_minute);
    sum.delay_ms = std::max(sum.delay_ms, camera.rechecks->delay_ms);
  }
}

void add_workers(const State& s, reply::ClusterStatus& status) {
  for (const Worker& worker : s.workers.devices())
    ++(worker.online ? status.workers_online : status.workers_offline);
  for (const auto& [id, reputation] : s.workers.reputations()) {
    if (reputation.quarantined) status.workers_quarantined.push_back(id.text);
    if (reputation.quarantines > 0) status.quarantines[id.text] = reputation.quarantines;
  }
  for (const auto& [name, one] : s.accelerators) {
    const Worker* worker = s.workers.find(name);
    status.accelerators.push_back(
        {name.text, one.definition.address, one.definition.model, one.report.state,
         one.report.problem, one.host.text, one.report.format, std::round(one.compute_ms * 10) / 10,
         hundredths(std::min(one.busy_share, 1.0)), worker == nullptr ? 0 : worker->done});
  }
}

void add_models(const State& s, reply::ClusterStatus& status) {
  for (const auto& [name, model] : s.models) {
    status.models.push_back(state_of(s, last_deployed(s, model)));
    const Totals& totals = s.models.usage(name).totals;
    const JobCounts unfinished = s.jobs.count(name);
    status.jobs_done += totals.done;
    status.jobs_failed += totals.failed;
    status.jobs_superseded += totals.superseded;
    status.jobs_waiting += unfinished.waiting;
    status.jobs_running += unfinished.running;
  }
}

// Says what waits for a service that is missing.
std::string service_problem(const State& s, bus::Role role) {
  const bool is_voter = role == bus::Role::voter;
  const std::int64_t jobs =
      Outage::count_waiting(s, is_voter ? Outage::Of::voter : Outage::Of::manager);
  return fmt::format(
      "no {0} is running, so {1}{2}; start hyps-{0}", bus::service_of(role),
      is_voter ? "models with replicas get no results"
               : "no model is planned, and no partition leaves a lost worker",
      jobs == 0 ? "" : fmt::format(", and {} {}", jobs, jobs == 1 ? "job waits" : "jobs wait"));
}

std::string twins_problem(const State& s) {
  const auto ids = s.managers.twins.ids(s.now.steady);
  if (ids.empty()) return {};
  return "two managers have the ID '" + ids.front() +
         "' and keep disconnecting each other: stop one, or give each a unique id";
}

// Says what the managers are doing about a model that waits for its plan.
std::string planning_problem(const State& s, const protocol::ModelRecord& model) {
  if (const std::string twins = twins_problem(s); !twins.empty())
    return model.problem + "; " + twins;
  if (s.managers.online.empty()) return model.problem + "; no manager is connected";
  if (std::string phase = s.managers.phases.of(model.name, s.now.steady); !phase.empty())
    return phase;
  const bool is_untried = model.waits_for == protocol::ModelWait::plan;
  return model.problem + (is_untried ? "; a manager is connected" : "");
}

std::string vote_problem(const State& s, const protocol::ModelRecord& model) {
  const PlanState* plan = s.plans.find(model.plan);
  if (plan == nullptr || partition::first_voted(plan->plan) == nullptr) return {};
  if (is_missing(s, bus::Role::voter)) return "its jobs wait for a voter";
  const auto is_tied = [](const Task& task) {
    return task.tie().count > 0 && !task.is(Task::State::stored);
  };
  const bool has_tie = std::ranges::any_of(s.jobs.active(), [&](const auto& entry) {
    return entry.second.model() == model.name && std::ranges::any_of(entry.second.tasks(), is_tied);
  });
  return has_tie ? "its replicas disagree, so its jobs wait for the vote of a missing worker" : "";
}

// Without the gate's report, assume that the broker asks of every client what it asks of the hub.
std::string access_of(const State& s) {
  if (!s.broker.access.empty()) return s.broker.access;
  if (!s.config.broker.certificate.empty()) return "certificates";
  return s.config.broker.username.empty() ? "open" : "passwords";
}

}  // namespace

std::map<FailureCode, std::int64_t> count_refusals(const State& s) {
  std::map<FailureCode, std::int64_t> counts = s.tally.refused;
  if (s.broker.images_refused > 0) counts[FailureCode::broker_full] = s.broker.images_refused;
  return counts;
}

std::string problem_of(const State& s) {
  if (std::string reason = overload_reason(s); !reason.empty()) return reason;
  if (!s.io.write_problem().empty()) {
    return "the store cannot be written (disk full?): " + s.io.write_problem();
  }
  return {};
}

std::string problem_of(const State& s, const protocol::ModelRecord& model) {
  const bool loads = model.state == ModelState::waiting && model.problem.empty();
  std::string problem = loads ? "workers are loading the model" : model.problem;
  if (model.state == ModelState::waiting && model.plan.empty())
    problem = planning_problem(s, model);
  for (const std::string& more :
       {s.managers.refused_routes.of(model.name, s.now.steady), damage_of(s, model),
        link_problem(s, model), spot_check_problem(s, model.name), queue_problem(s, model.name),
        vote_problem(s, model)}) {
    if (!more.empty()) problem += (problem.empty() ? "" : "; ") + more;
  }
  return problem;
}

std::set<WorkerId> ready_holders(const State& s, const PlanState& plan, const PartitionName& name) {
  std::set<WorkerId> holders;
  for (const protocol::Route& route : plan.routes_of(name)) {
    const Worker* worker = s.workers.find(route.worker);
    if (worker != nullptr && worker->online && !s.workers.is_quarantined(route.worker) &&
        has_loaded(*worker, plan.id, name))
      holders.insert(route.worker);
  }
  return holders;
}

int holders_needed(const partition::Partition& part) {
  return partition::has_layers(part.kind) && part.replication.votes() ? part.replication.quorum : 1;
}

reply::ModelState state_of(const State& s, const protocol::ModelRecord& model) {
  reply::ModelState state{model.name.text, model.state, problem_of(s, model)};
  const PlanState* plan = s.plans.find(model.plan);
  if (plan == nullptr || model.state != ModelState::waiting || &model != s.models.find(model.name))
    return state;
  std::set<std::pair<std::ptrdiff_t, int>> shortages;
  for (const partition::Partition& part : plan->declared()) {
    const std::ptrdiff_t count = std::ssize(ready_holders(s, *plan, part.name));
    if (count < holders_needed(part)) return state;
    if (partition::has_layers(part.kind) && count < part.replication.replicas)
      shortages.emplace(count, part.replication.replicas);
  }
  if (shortages.empty()) return state;
  state.degraded = true;
  state.problem = fmt::format("it serves with {} of {} replicas; {}", shortages.begin()->first,
                              shortages.begin()->second, state.problem);
  return state;
}

std::string failure_of(const State& s, const WorkerId& worker) {
  std::string models;
  std::string why;
  for (const auto& [key, failure] : s.health.avoided()) {
    if (key.first != worker) continue;
    models += (models.empty() ? "" : ", ") + failure.model.text;
    if (failure.why.size() > why.size()) why = failure.why;  // A heartbeat may have cut it short.
  }
  return models.empty() ? "" : "cannot run " + models + ": " + why;
}

reply::ClusterStatus status_of(const Api& api, bool names_cameras) {
  const State& s = api.state;
  const std::string problem = problem_of(s);
  const GatewayTable::Health& health = s.gateways.health();
  std::string trouble = health.problem;  // that jobs go on with
  if (!names_cameras && !trouble.empty()) {
    trouble = "a camera or a gateway has a problem, which `hyps get status` describes";
  }
  const auto add_trouble = [&](const std::string& text) {
    trouble += (trouble.empty() ? "" : "; ") + text;
  };
  for (const std::string& sentence : refused_services(s)) add_trouble(sentence);
  if (const std::string twins = twins_problem(s); !twins.empty()) add_trouble(twins);
  Texts missing;
  for (const bus::Role role : Services::kRoles) {
    if (!is_missing(s, role)) continue;
    missing.emplace_back(bus::service_of(role));
    add_trouble(service_problem(s, role));
  }
  for (const auto& [name, model] : s.models) {
    for (const std::string& found : {damage_of(s, model), spot_check_problem(s, name)}) {
      if (!found.empty()) add_trouble(name.text + ": " + found);
    }
  }
  for (const auto& [name, accelerator] : s.accelerators) {
    if (!accelerator.has_failed()) continue;
    add_trouble("the accelerator " + name.text + " is set aside: " + accelerator.report.problem);
  }
  for (const auto& [id, worker] : s.workers) {
    if (const std::string failure = failure_of(s, id); !failure.empty())
      add_trouble("the worker " + id.text + " " + failure);
    if (reports(worker, protocol::kCorruptedOnPurpose.code))
      add_trouble("the worker " + id.text + " " + protocol::kCorruptedOnPurpose.message);
  }
  for (const auto& [id, dispute] : s.checks.disputes) add_trouble(dispute);
  if (!api.alerts.problem().empty()) add_trouble(api.alerts.problem());
  if (!s.broker.spool_problem.empty()) add_trouble(s.broker.spool_problem);
  if (s.session.overflow_shown_until) {
    add_trouble(
        "the broker's queue was full while the hub was away, so later images were lost; "
        "send those without a result again");
  }
  auto advice = advice_of(s);
  for (const std::string& warning : api.home_assistant.label_warnings()) advice.push_back(warning);
  reply::ClusterStatus status{
      .release = HYPS_VERSION,
      .access = access_of(s),
      .problem = problem + (problem.empty() || trouble.empty() ? "" : "; ") + trouble,
      .advice = advice,
      .unix_ms = s.now.unix_ms,
      .disk_bytes_per_s = std::llround(s.io.disk_usage().sync_rate()),
      .link_bytes_per_s = s.config.link_mbit * 125'000,
      .votes_open = std::ssize(s.ballots),
      .voters = std::ssize(s.ballots.voters()),
      .dropped_frames = s.tally.dropped_frames,
      .disk_written_bytes_per_day = std::llround(s.io.disk_usage().bytes_per_day()),
      .disk_rate_unknown = !s.io.disk_usage().knows_rate(),
      .accepting = problem.empty(),
      .loopback_only = s.config.loopback_only,
      .machine = s.config.machine,
      .cores = s.config.cores,
      .missing_services = missing};
  for (const auto& [code, count] : count_refusals(s))
    status.images_refused[enum_name(code)] = count;
  status.protocol = protocol::kProtocolVersion;
  add_workers(s, status);
  add_models(s, status);
  add_gateways(health, status);
  if (!s.control.nodes.empty()) json_of(s.control).get_to(status.control.emplace());
  if (const BrokerHealth& broker = s.broker; broker != BrokerHealth()) {
    status.broker = {broker.keeps_sessions, broker.subscribers, broker.results_kept,
                     broker.images_refused, broker.messages_dropped};
  }
  if (has_frames(s)) status.frames = frame_rates(s);
  return status;
}

home_assistant::Health health_of(const Api& api) {
  const State& s = api.state;
  std::vector<reply::Model> models;
  for (const auto& [name, model] : s.models) models.push_back(model_reply(s, model));
  home_assistant::Health health{faults_in(status_of(api), models), {}};
  for (const Worker& worker : s.workers.devices()) {
    const WorkerId& id = worker.info.id;
    std::string& fault = health.workers[id.text] = failure_of(s, id);
    if (s.checks.disputes.contains(id)) fault = "disputed";
    if (s.workers.is_quarantined(id)) fault = "quarantined";
    if (!worker.online) fault = "offline";
  }
  return health;
}

bool has_stale_frame_rates(const Api& api) {
  return api.state.now.steady >= api.next_status + kFrameRatePause &&
         (api.status_has_frames || has_frames(api.state));
}

bool publish_status(Api& api) {
  const Milliseconds now = api.state.now.steady;
  if (!api.io.is_connected() || now < api.next_status) return false;
  api.next_status = now + kStatusPause;
  api.status_has_frames = has_frames(api.state);
  // Users read this topic too, and may not see the cameras.
  const bool is_open = access_of(api.state) == std::string_view("open");
  api.io.publish(bus::kClusterStatus, dump(status_of(api, is_open)), true);
  return true;
}

}  // namespace hyps::hub

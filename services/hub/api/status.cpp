#include "services/hub/api/status.hpp"

// The summary on hyps/status.
#include <cmath>
#include <nlohmann/json.hpp>

#include "common/base/json_text.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/board.hpp"
#include "services/hub/api/advice.hpp"
#include "services/hub/files/rot.hpp"
#include "services/hub/jobs/intake.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/verification/spot_checker.hpp"

namespace hyps::hub {

using nlohmann::json;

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

json frames_json(const State& s) {
  const auto rounded = [](double fps) { return std::round(fps * 100) / 100; };
  const protocol::CameraReport cameras = s.frame_load.totals(s.now.steady);
  const double computed_fps = s.frame_load.computed_fps(s.now.steady);
  return {{"asked_fps", rounded(cameras.asked_fps)},
          {"computed_fps", rounded(computed_fps)},
          {"reused_fps", rounded(cameras.reused_fps)},
          {"limited_by", limit_of(s, cameras, computed_fps)}};
}

json cameras_json(const GatewayTable::Health& health) {
  std::map<std::string, int> counts{{"starting", 0}, {"online", 0}, {"failed", 0}, {"unknown", 0}};
  for (const auto& [name, camera] : health.cameras) ++counts[camera.state];
  return counts;
}

// It is null if no camera has a recheck.
json rechecks_json(const GatewayTable::Health& health) {
  std::optional<GatewayTable::Rechecks> sum;
  for (const auto& [name, camera] : health.cameras) {
    if (!camera.rechecks) continue;
    if (!sum) sum = GatewayTable::Rechecks{};
    sum->confirmed += camera.rechecks->confirmed;
    sum->rejected += camera.rechecks->rejected;
    sum->late += camera.rechecks->late;
    sum->per_minute += camera.rechecks->per_minute;
    sum->delay_ms = std::max(sum->delay_ms, camera.rechecks->delay_ms);
  }
  if (!sum) return nullptr;
  return {{"confirmed", sum->confirmed},
          {"rejected", sum->rejected},
          {"late", sum->late},
          {"per_minute", std::round(sum->per_minute * 100) / 100},
          {"delay_ms", sum->delay_ms}};
}

json accelerators_json(const State& s) {
  json list = json::array();
  for (const auto& [name, accelerator] : s.accelerators) {
    const Worker* worker = s.workers.find(name);
    list.push_back({{"name", name.text},
                    {"address", accelerator.definition.address},
                    {"model", accelerator.definition.model},
                    {"state", to_string(accelerator.report.state)},
                    {"problem", accelerator.report.problem},
                    {"host", accelerator.host.text},
                    {"format", accelerator.report.format},
                    {"compute_ms", std::round(accelerator.compute_ms * 10) / 10},
                    {"load", std::round(std::min(accelerator.busy_share, 1.0) * 100) / 100},
                    {"done", worker == nullptr ? 0 : worker->done}});
  }
  return list;
}

json gateways_json(const GatewayTable::Health& health) {
  json list = json::array();
  for (const auto& [name, gateway] : health.gateways) {
    list.push_back({{"name", name}, {"online", gateway.is_online}});
    if (!gateway.id.empty() && gateway.id != name) list.back()["id"] = gateway.id;
    if (const auto& zmq = gateway.zmq) {
      list.back()["zmq"] = {{"requests", zmq->requests},
                            {"late", zmq->late},
                            {"failed", zmq->failed},
                            {"last_request_unix_ms", zmq->last_request_unix_ms}};
    }
  }
  return list;
}

// What the broker has asked of the hub, it asks of every client.
const char* access_of(const runtime::BrokerConfig& broker) {
  if (!broker.certificate.empty()) return "certificates";
  return broker.username.empty() ? "open" : "passwords";
}

}  // namespace

std::string problem_of(const State& s) {
  if (std::string reason = overload_reason(s); !reason.empty()) return reason;
  if (!s.io.write_problem().empty()) {
    return "the store cannot be written (disk full?): " + s.io.write_problem();
  }
  return {};
}

std::string problem_of(const State& s, const protocol::ModelRecord& model) {
  const bool loads = model.state == "waiting" && model.problem.empty();
  std::string problem = loads ? "workers are loading the model" : model.problem;
  for (const std::string& more :
       {damage_of(s, model), link_problem(s, model), spot_check_problem(s, model.name),
        queue_problem(s, model.name)}) {
    if (!more.empty()) problem += (problem.empty() ? "" : "; ") + more;
  }
  return problem;
}

std::string failure_of(const State& s, const WorkerId& worker) {
  std::string models;
  std::string why;
  for (const auto& [key, failure] : s.failures.avoided()) {
    if (key.first != worker) continue;
    models += (models.empty() ? "" : ", ") + failure.model.text;
    if (failure.why.size() > why.size()) why = failure.why;  // A heartbeat may have cut it short.
  }
  return models.empty() ? "" : "cannot run " + models + ": " + why;
}

json status_json(const Api& api, bool names_cameras) {
  const State& s = api.state;
  std::int64_t online = 0;
  std::int64_t offline = 0;
  for (const auto& [id, worker] : s.workers) {
    if (!is_accelerator(worker)) ++(worker.online ? online : offline);
  }
  json models = json::array();
  Totals totals;
  JobCounts jobs;
  for (const auto& [name, model] : s.models) {
    const protocol::ModelRecord& last = last_deployed(s, model);
    models.push_back(
        {{"name", name.text}, {"state", last.state}, {"problem", problem_of(s, last)}});
    const Totals& counted = s.models.usage(name).totals;
    totals.done += counted.done;
    totals.failed += counted.failed;
    totals.superseded += counted.superseded;
    const JobCounts unfinished = s.jobs.count(name);
    jobs.waiting += unfinished.waiting;
    jobs.running += unfinished.running;
  }
  const std::string problem = problem_of(s);
  const GatewayTable::Health& health = s.gateways.health();
  std::string trouble = health.problem;  // that jobs go on with
  if (!names_cameras && !trouble.empty()) {
    trouble = "a camera or a gateway has a problem, which `hyps get status` describes";
  }
  const auto add_trouble = [&](const std::string& text) {
    trouble += (trouble.empty() ? "" : "; ") + text;
  };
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
    if (worker.online && worker.problem.find(protocol::kCorruptedOnPurpose) != std::string::npos)
      add_trouble("the worker " + id.text + " " + protocol::kCorruptedOnPurpose);
  }
  if (s.session.overflow_shown_until) {
    add_trouble(
        "the broker's queue was full while the hub was away, so later images were lost; "
        "send those without a result again");
  }
  auto advice = advice_of(s);
  for (const std::string& warning : api.home_assistant.label_warnings()) advice.push_back(warning);
  json quarantined = json::array();
  for (const auto& [id, reputation] : s.workers.reputations()) {
    if (reputation.quarantined) quarantined.push_back(id.text);
  }
  json status{{"unix_ms", s.now.unix_ms},
              {"release", HYPS_VERSION},
              {"access", access_of(s.config.broker)},
              {"capabilities", protocol::hub_capabilities().names},
              {"advice", advice},
              {"disk_written_bytes_per_day", std::llround(s.io.disk_usage().bytes_per_day())},
              {"disk_bytes_per_s", std::llround(s.io.disk_usage().sync_rate())},
              {"link_bytes_per_s", s.config.link_mbit * 125'000},
              {"workers_online", online},
              {"workers_quarantined", quarantined},
              {"votes_open", s.ballots.size()},
              {"voters", s.ballots.voters().size()},
              {"workers_offline", offline},
              {"models", models},
              {"jobs_waiting", jobs.waiting},
              {"jobs_running", jobs.running},
              {"jobs_done", totals.done},
              {"jobs_failed", totals.failed},
              {"jobs_superseded", totals.superseded},
              {"accepting", problem.empty()},
              {"problem", problem + (problem.empty() || trouble.empty() ? "" : "; ") + trouble},
              {"dropped_frames", s.tally.dropped_frames}};
  if (!s.control.nodes.empty()) status["control"] = json_of(s.control);
  if (!health.cameras.empty()) status["cameras"] = cameras_json(health);
  if (!health.gateways.empty()) status["gateways"] = gateways_json(health);
  if (json rechecks = rechecks_json(health); !rechecks.is_null()) status["rechecks"] = rechecks;
  if (!s.accelerators.empty()) status["accelerators"] = accelerators_json(s);
  if (has_frames(s)) status["frames"] = frames_json(s);
  return status;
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
  const bool is_open = access_of(api.state.config.broker) == std::string_view("open");
  api.io.publish(bus::kClusterStatus, dump(status_json(api, is_open)), true);
  return true;
}

}  // namespace hyps::hub

#include "services/hub/state/gateway_table.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/ids.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/version.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxKnownGateways = 256;
constexpr std::size_t kMaxHeartbeatBytes = 256U << 10U;
// Longer than another gateway takes to adopt the cameras of a silent one.
constexpr Milliseconds kGatewaySilence{15'000};
constexpr Milliseconds kGatewayMemory = std::chrono::hours(24);

std::string problem_in(const nlohmann::json& report, std::size_t max_bytes = 300) {
  return printable(report.value("problem", "").substr(0, max_bytes));
}

std::optional<reply::Rechecks> rechecks_in(const nlohmann::json& report) {
  const auto found = report.find("rechecks");
  if (found == report.end()) return std::nullopt;
  const auto count = [&](const char* key) {
    return found->at(key).get_ref<const nlohmann::json::number_unsigned_t&>();
  };
  return reply::Rechecks{count("confirmed"), count("rejected"),       count("late"),
                         count("delay_ms"),  found->at("per_minute"), problem_in(*found)};
}

std::string first_few(std::vector<std::string> items, std::size_t count, const char* separator) {
  if (items.size() > count) {
    const std::size_t rest = items.size() - count;
    items.resize(count);
    items.push_back(fmt::format("and {} more", rest));
  }
  return fmt::format("{}", fmt::join(items, separator));
}

// Short enough for the dashboard's header, however many cameras have failed.
std::string summary_of(const GatewayTable::Health& health, bool has_settled) {
  const auto named = [](const char* kind, const std::vector<std::string>& names) {
    return fmt::format("{}{} {}", kind, names.size() == 1 ? "" : "s", first_few(names, 4, ", "));
  };
  std::vector<std::string> problems;
  std::vector<std::string> stopped;
  bool is_served = false;
  for (const auto& [name, gateway] : health.gateways) {
    is_served = is_served || (gateway.is_online && gateway.has_api);
    if (!gateway.is_online && gateway.has_api) stopped.push_back(name);
    if (!gateway.problem.empty()) problems.push_back("gateway " + name + ": " + gateway.problem);
  }
  const std::size_t shown = std::clamp<std::size_t>(problems.size(), 3, 6);
  if (has_settled && !is_served && !stopped.empty()) {
    problems.push_back(
        named("gateway", stopped) +
        ": offline, so no gateway serves the API; check hyps-gateway on its machine");
  }
  std::map<std::string, std::vector<std::string>> failed;  // By problem.
  for (const auto& [name, camera] : health.cameras) {
    if (camera.state == protocol::CameraState::failed) failed[camera.problem].push_back(name);
    if (camera.state == protocol::CameraState::online && camera.rechecks &&
        !camera.rechecks->problem->empty()) {
      failed["events are not rechecked: " + *camera.rechecks->problem].push_back(name);
    }
  }
  for (const auto& [why, names] : failed) problems.push_back(named("camera", names) + ": " + why);
  return first_few(problems, shown, "; ");
}

}  // namespace

void GatewayTable::take(const std::string& topic, std::string_view payload, Milliseconds now) {
  const bool is_heartbeat = bus::matches(kGatewayHeartbeats, topic);
  if (!is_heartbeat && !bus::matches("hyps/gateway/+/status", topic)) return;
  const std::string name = split(topic, '/').at(2);
  if (!is_valid_name(name) || (!is_heartbeat && payload.empty()) ||
      payload.size() > kMaxHeartbeatBytes)
    return;
  if (gateways_.size() >= kMaxKnownGateways && !gateways_.contains(name)) return;
  auto& [gateway, at] = gateways_[name];
  at = now;
  gateway.is_online = is_heartbeat || payload == bus::kOnline;
  if (is_heartbeat) take_heartbeat(gateway, payload, now);
}

void GatewayTable::take_heartbeat(Gateway& gateway, std::string_view payload, Milliseconds now) {
  has_heard_ = true;
  gateway = {};
  try {
    const nlohmann::json heartbeat = parse_json(payload);
    if (std::string id = heartbeat.value("id", ""); is_valid_name(id)) gateway.id = std::move(id);
    const int version = heartbeat.value("protocol", protocol::kFirstProtocolVersion);
    if (version != protocol::kProtocolVersion) {
      gateway.problem = protocol::mismatch("its machine", version, protocol::kProtocolVersion);
      return;
    }
    const nlohmann::json& health = heartbeat.at("health");
    gateway.has_api = health.at("api");
    gateway.problem = problem_in(health, 600);
    if (const auto zmq = health.find("zmq"); zmq != health.end()) {
      gateway.zmq = {zmq->at("requests"), zmq->at("late"), zmq->at("failed"),
                     zmq->value("last_request_unix_ms", std::int64_t{0})};
    }
    for (const auto& [name, report] : health.at("cameras").items()) {
      const protocol::CameraState state = report.at("state");
      if (!cameras_.contains(name)) continue;
      cameras_[name] = {{state, problem_in(report), rechecks_in(report)}, now};
    }
  } catch (const nlohmann::json::exception&) {
    gateway.problem = "its heartbeat is malformed";
  }
}

void GatewayTable::begin_listening(Milliseconds now) {
  listening_since_ = now;
  has_heard_ = false;
  for (auto& [name, heard] : gateways_) {
    if (heard.report.is_online) heard.at = now;
  }
  for (auto& [name, heard] : cameras_) heard.at = now;
}

bool GatewayTable::update(const std::set<std::string>& cameras, Milliseconds now,
                          Milliseconds lag) {
  const auto is_old = [&](Milliseconds time) { return now - lag - time > kGatewaySilence; };
  std::erase_if(gateways_, [&](const auto& one) { return now - one.second.at > kGatewayMemory; });
  std::erase_if(cameras_, [&](const auto& one) { return !cameras.contains(one.first); });

  Health health;
  bool has_reader = false;
  for (auto& [name, heard] : gateways_) {
    Gateway& gateway = heard.report;
    gateway.is_online = gateway.is_online && !is_old(heard.at);
    if (!gateway.is_online) gateway.problem.clear();
    has_reader = has_reader || gateway.is_online;
    health.gateways[name] = gateway;
  }
  const bool has_settled = has_heard_ || is_old(listening_since_);
  for (const std::string& name : cameras) {
    const auto& [report, at] = cameras_.try_emplace(name, Heard<Camera>{{}, now}).first->second;
    Camera& camera = health.cameras[name] = report;
    if (!is_old(at) && (has_reader || !has_settled)) continue;
    camera = {protocol::CameraState::failed, "no gateway is reading; check that hyps-gateway runs"};
  }
  health.problem = summary_of(health, has_settled);
  return std::exchange(health_, health) != health;
}

}  // namespace hyps::hub

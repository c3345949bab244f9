#include "services/hub/api/incidents.hpp"

#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxIncidents = 100;
constexpr Milliseconds kIncidentWritePause{60'000};  // A flapping camera must not wear the card.
constexpr int kIncidentWriteBurst = 10;

}  // namespace

void Incidents::restore(const std::string& record) {
  if (record.empty()) return;
  try {
    const nlohmann::json stored = parse_json(record);
    stored.at(reply::Incident::kList).get_to(incidents_);
    stored.at("troubles").get_to(troubles_);
  } catch (const nlohmann::json::exception&) {
    io_.log(Log::Level::error, "record.damaged", {{"record", kIncidents}});
  }
  add("the hub has restarted, or another control node has taken over", false);
}

void Incidents::add(std::string text, bool is_failure) {
  incidents_.push_front({s_.now.unix_ms, std::move(text), is_failure});
  if (incidents_.size() > kMaxIncidents) incidents_.pop_back();
  needs_write_ = true;
}

void Incidents::compare(const std::string& subject, const std::optional<std::string>& trouble,
                        std::map<std::string, std::string>& troubles) {
  const auto known = troubles_.find(subject);
  const std::string before = known == troubles_.end() ? "" : known->second;
  const std::string now = trouble.value_or(before);
  if (!now.empty()) troubles[subject] = now;
  if (now != before) add(subject + (now.empty() ? " is back" : now), !now.empty());
}

void Incidents::update() {
  std::map<std::string, std::string> troubles;
  for (const Worker& worker : s_.workers.devices()) {
    const WorkerId& id = worker.info.id;
    const bool is_quarantined = s_.workers.is_quarantined(id);
    const char* trouble = !worker.online ? " is offline" : is_quarantined ? " is quarantined" : "";
    compare(id.text, worker.known ? std::optional<std::string>(trouble) : std::nullopt, troubles);
  }
  for (const auto& [name, accelerator] : s_.accelerators) {
    std::optional<std::string> trouble;
    if (accelerator.is_serving()) trouble = "";
    if (accelerator.has_failed()) trouble = " is set aside";
    compare("the accelerator " + name.text, trouble, troubles);
  }
  const GatewayTable::Health& health = s_.gateways.health();
  for (const auto& [name, gateway] : health.gateways) {
    compare("the gateway " + name, gateway.is_online ? "" : " is offline", troubles);
  }
  for (const auto& [name, camera] : health.cameras) {
    std::optional<std::string> trouble;
    if (camera.state == "online") trouble = "";
    if (camera.state == "failed") trouble = ": " + camera.problem;
    compare("the camera " + name, trouble, troubles);
  }
  for (const bus::Announcement::Node& node : s_.control.nodes) {
    compare("the control node " + node.name, node.state == "offline" ? " is offline" : "",
            troubles);
  }
  troubles_ = std::move(troubles);
  // Restarts are remembered from the first camera or the first failure on.
  if (!health.cameras.empty() && !writable_at_) needs_write_ = true;
  const Milliseconds earliest = s_.now.steady - kIncidentWriteBurst * kIncidentWritePause;
  if (!needs_write_ || s_.now.steady < writable_at_.value_or(earliest)) return;
  needs_write_ = false;
  writable_at_ = std::max(writable_at_.value_or(earliest), earliest) + kIncidentWritePause;
  io_.persist({{{kIncidents, Blob::of(text())}}, {}, {}},
              [this](const Status& status) { needs_write_ = needs_write_ || !status; });
}

std::string Incidents::text() const {
  return dump({{reply::Incident::kList, incidents_}, {"troubles", troubles_}});
}

}  // namespace hyps::hub

#include "services/hub/api/incidents.hpp"

#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxIncidents = 100;
constexpr Milliseconds kIncidentWritePause{60'000};  // A flapping camera must not wear the card.
constexpr int kIncidentWriteBurst = 10;
constexpr Milliseconds kQuickRecovery{5000};
constexpr const char* kOffline = " is offline";
constexpr const char* kQuarantined = " is quarantined";

}  // namespace

void Incidents::restore(const std::string& record) {
  if (record.empty() && s_.models.empty()) return;
  try {
    const nlohmann::json stored = parse_json(record.empty() ? text() : record);
    stored.at(reply::Incident::kList).get_to(incidents_);
    stored.at("troubles").get_to(troubles_);
  } catch (const nlohmann::json::exception&) {
    io_.log(Log::Level::error, "record.damaged", {{"record", kIncidents}});
  }
  add("the hub has restarted, or another control node has taken over", false);
  begin_recovery({}, s_.config.control_name.empty()
                         ? "The hub restarted."
                         : "The hub on " + s_.config.control_name + " took over.");
  for (const auto& [place, job] : s_.jobs.active()) add_job(added_, job.summary());
  list_named_jobs();
}

void Incidents::add(std::string text, bool is_failure) {
  incidents_.push_front({s_.now.unix_ms, std::move(text), is_failure});
  if (incidents_.size() > kMaxIncidents) incidents_.pop_back();
  if (++added_ > kMaxIncidents) recoveries_.erase(added_ - kMaxIncidents);
  needs_write_ = true;
}

void Incidents::begin_recovery(const WorkerId& worker, const std::string& cause) {
  incidents_.front().story =
      recoveries_.try_emplace(added_, s_, worker, cause).first->second.story();
}

void Incidents::add_job(std::size_t number, const JobSummary& job) {
  if (is_internal(job)) return;
  recoveries_.at(number).add_job(job);
  name_job(numbered(number), job.id);
}

void Incidents::name_job(reply::Incident& incident, const JobId& job) {
  constexpr std::size_t kMaxJobs = 5;
  if (incident.jobs.size() == kMaxJobs || std::ranges::count(incident.jobs, job.text) > 0) return;
  incident.jobs.push_back(job.text);
  list_named_jobs();
}

void Incidents::list_named_jobs() {
  constexpr std::size_t kMaxNamed = 50;
  named_jobs_.clear();
  for (reply::Incident& incident : incidents_) {
    if (named_jobs_.size() >= kMaxNamed) incident.jobs.clear();
    for (const std::string& job : incident.jobs) named_jobs_.emplace(job);
  }
}

void Incidents::take(const Notice& notice) {
  using enum Notice::Kind;
  const WorkerId& id = notice.worker;
  if (notice.kind == worker_lost ||
      (notice.kind == worker_wrong && s_.workers.is_quarantined(id))) {
    const Worker* worker = s_.workers.find(id);
    if (worker == nullptr || is_accelerator(*worker) ||
        (notice.kind == worker_wrong && !worker->online))
      return;
    const std::size_t before = added_;
    compare(id.text, notice.kind == worker_lost ? kOffline : kQuarantined, troubles_);
    if (added_ == before) return;
    begin_recovery(id, id.text + " " + notice.what + ".");
    const JobSummary* job = s_.find_summary(notice.job);
    if (job != nullptr && !is_internal(*job)) name_job(incidents_.front(), job->id);
    return;
  }
  const JobSummary* job = recoveries_.empty() ? nullptr : s_.find_summary(notice.job);
  for (auto at = recoveries_.rbegin(); job != nullptr && at != recoveries_.rend(); ++at) {
    if (notice.kind == finished) at->second.finish_job(*job);
    if (notice.kind == task_lost && !id.empty() && at->second.worker() == id)
      return add_job(at->first, *job);
  }
}

void Incidents::time_recoveries() {
  for (auto& [number, recovery] : recoveries_) {
    if (s_.now.steady - recovery.began() < kQuickRecovery) recovery.follow(s_);
  }
}

void Incidents::follow_recoveries() {
  for (auto& [number, recovery] : recoveries_) {
    recovery.follow(s_);
    const std::string story = recovery.story();
    if (std::exchange(numbered(number).story, story) != story) needs_write_ = true;
  }
  // After a restart of the hub, a lost attempt is noticed only when its task starts again.
  std::erase_if(recoveries_, [&](const auto& entry) {
    return entry.second.is_over() && s_.now.steady - entry.second.began() > kQuickRecovery;
  });
}

std::vector<reply::Incident> Incidents::latest(std::size_t count) const {
  return {incidents_.begin(),
          incidents_.begin() + static_cast<std::ptrdiff_t>(std::min(count, incidents_.size()))};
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
    const char* trouble = !worker.online ? kOffline : is_quarantined ? kQuarantined : "";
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
    compare("the gateway " + name, gateway.is_online ? "" : kOffline, troubles);
  }
  for (const auto& [name, camera] : health.cameras) {
    std::optional<std::string> trouble;
    if (camera.state == "online") trouble = "";
    if (camera.state == "failed") trouble = ": " + camera.problem;
    compare("the camera " + name, trouble, troubles);
  }
  for (const bus::Announcement::Node& node : s_.control.nodes) {
    compare("the control node " + node.name, node.state == "offline" ? kOffline : "", troubles);
  }
  troubles_ = std::move(troubles);
  follow_recoveries();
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

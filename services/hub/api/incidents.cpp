#include "services/hub/api/incidents.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>

#include "services/hub/storage/keys.hpp"
#include "services/hub/verification/reputations.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxIncidents = 100;
constexpr Milliseconds kIncidentWritePause{60'000};  // A flapping camera must not wear the card.
constexpr int kIncidentWriteBurst = 10;
constexpr Milliseconds kQuickRecovery{5000};
constexpr const char* kOffline = " is offline";
constexpr const char* kQuarantined = " is quarantined";
constexpr Milliseconds kShortestFreeze{3000};
constexpr Milliseconds kBurstPause{600'000};
constexpr Milliseconds kLongestBurstPause{86'400'000};
constexpr Milliseconds kLongestExcuse{600'000};  // For cameras, gateways and accelerators.
constexpr Milliseconds kLately{600};             // A worker sends three heartbeats in this time.
constexpr Milliseconds kCatchingUp{500};         // The broker sends what it has kept at once.

constexpr const char* kCamera = "the camera ";

using Of = Outage::Of;

// A camera's problem can change while it lasts.
std::string alert_key(const std::string& subject, const std::string& trouble) {
  return subject.starts_with(kCamera) ? subject : subject + trouble;
}

std::string doubt_sentence(const State& s, const WorkerId& worker) {
  const auto count = std::ranges::count_if(s.finished, [&](const auto& entry) {
    const JobSummary& job = entry.second.summary;
    return std::ranges::count(job.makers, worker) > 0 && is_in_doubt(s, job);
  });
  if (count == 0) return {};
  const std::int64_t from = s.workers.reputation(worker).doubted_from_unix_ms;
  return fmt::format(" {} are in doubt; see `hyps get jobs --in-doubt`.",
                     from == 0 ? "It had passed no check, so all of its results"
                               : fmt::format("Its results since {:%Y-%m-%d %H:%M:%S} UTC",
                                             fmt::gmtime(static_cast<std::time_t>(from / 1000))));
}

const char* loss_text(Loss loss) {
  if (loss == Loss::crashed) return " crashed or was stopped.";
  if (loss == Loss::stopped) return " was stopped.";
  return loss == Loss::silent ? " stopped responding." : " restarted.";
}

bool is_local(const State& s, const Worker& worker) {
  return !worker.pace.machine.empty() && worker.pace.machine == s.config.machine;
}

}  // namespace

void Incidents::restore(const std::string& record) {
  if (record.empty() && s_.models.empty()) return;
  std::string cause = "The hub restarted.";
  try {
    const nlohmann::json stored = parse_json(record.empty() ? text() : record);
    stored.at(reply::Incident::kList).get_to(incidents_);
    stored.at("troubles").get_to(troubles_);
    if (stored.value("machine", s_.config.machine) != s_.config.machine)
      cause = "The hub's machine restarted, perhaps after a power cut.";
  } catch (const nlohmann::json::exception&) {
    io_.log(Log::Level::error, "record.damaged", {{"record", kIncidents}});
  }
  raise("restart", "the hub has restarted, or another control node has taken over",
        /*has_end=*/false, /*is_failure=*/false);
  if (!s_.config.control_name.empty())
    cause = "The hub on " + s_.config.control_name + " took over.";
  begin_recovery({}, cause);
  start_ = added_;
  for (const auto& [place, job] : s_.jobs.active()) add_job(added_, job.summary());
  list_named_jobs();
}

void Incidents::add(std::string text, bool is_failure) {
  incidents_.push_front({s_.now.unix_ms, std::move(text), is_failure});
  if (incidents_.size() > kMaxIncidents) incidents_.pop_back();
  if (++added_ > kMaxIncidents) recoveries_.erase(added_ - kMaxIncidents);
  needs_write_ = true;
}

void Incidents::raise(const std::string& key, std::string text, bool has_end, bool is_failure) {
  add(text, is_failure);
  raised_[key] = {added_, {std::move(text), {}, has_end, key.starts_with(kCamera)}};
}

Troubles Incidents::take_troubles() {
  constexpr Milliseconds kBurstGap{60'000};
  Troubles troubles;
  // Those from before a restart of the hub have not been raised by this process.
  for (const auto& [subject, trouble] : troubles_) {
    troubles[alert_key(subject, trouble)] = {.text = subject + trouble,
                                             .is_of_camera = subject.starts_with(kCamera)};
  }
  std::set<std::size_t> lasting;
  for (const auto& [of, open] : outages_) lasting.insert(open.number);
  for (const auto& [kind, burst] : bursts_) {
    if (s_.now.steady - burst.last < kBurstGap) lasting.insert(burst.number);
  }
  for (auto& [key, raised] : raised_) {
    const bool is_recovering = recoveries_.contains(raised.number) && !raised.trouble.has_end;
    if (added_ - raised.number < incidents_.size())
      raised.trouble.story = numbered(raised.number).story;
    if (std::exchange(raised.is_new, false) || is_recovering || lasting.contains(raised.number) ||
        troubles.contains(key))
      troubles[key] = raised.trouble;
  }
  std::erase_if(raised_, [&](const auto& entry) {
    return !troubles.contains(entry.first) && added_ - entry.second.number >= kMaxIncidents;
  });
  return troubles;
}

void Incidents::retell(std::size_t number, const std::string& story) {
  if (added_ - number >= incidents_.size()) return;
  if (std::exchange(numbered(number).story, story) != story) needs_write_ = true;
}

// ---- Outages ------------------------------------------------------------------------------------

void Incidents::begin_outage(Of of, const std::string& text, std::string cause,
                             Milliseconds began) {
  if (outages_.contains(of)) return;
  raise(text, text, /*has_end=*/of != Of::hub);
  incidents_.front().unix_ms -= (s_.now.steady - began).count();
  outages_.emplace(of, OpenOutage{added_, {of, std::move(cause), began}});
  follow_outages();
}

void Incidents::end_outage(Of of) {
  auto open = outages_.extract(of);
  if (!open) return;
  auto& [number, outage] = open.mapped();
  outage.follow(s_);
  outage.end(s_.now.steady);
  retell(number, outage.story());
  name_waiting_jobs(of, number);
  if (of == Of::network) excused_since_ = s_.now.steady;
  if (!Outage::stops_all(of)) return;
  ended_ = std::move(open.mapped());
  catching_up_until_ = s_.now.steady + kCatchingUp;
}

void Incidents::name_waiting_jobs(Of of, std::size_t number) {
  if (added_ - number >= incidents_.size()) return;
  for (const auto& [place, job] : s_.jobs.active()) {
    const protocol::ModelRecord* model = s_.models.find(job.model());
    if (model != nullptr && !is_internal(job.summary()) && Outage::affects(s_, of, *model))
      name_job(numbered(number), job.id());
  }
}

void Incidents::count_held_back(const JobId& job) {
  if (!ended_ || s_.now.steady > catching_up_until_ || added_ - ended_->number >= incidents_.size())
    return;
  ended_->outage.count_held_back();
  retell(ended_->number, ended_->outage.story());
  name_job(numbered(ended_->number), job);
}

void Incidents::follow_outages() {
  for (auto& [of, open] : outages_) {
    open.outage.follow(s_);
    retell(open.number, open.outage.story());
  }
}

void Incidents::watch_clock() {
  if (!last_event_) return;
  const Milliseconds last = std::exchange(*last_event_, s_.now.steady);
  if (s_.now.steady - last < kShortestFreeze) return;
  begin_outage(Of::hub, "the hub was frozen", "The hub was frozen, or waited for its disk.", last);
  end_outage(Of::hub);
  thawed_at_ = s_.now.steady;
}

void Incidents::on_connected() {
  if (last_event_) excused_since_ = s_.now.steady;
  last_event_ = s_.now.steady;
  catching_up_until_ = s_.now.steady + kCatchingUp;  // The broker may have dropped a frozen hub.
  end_outage(Of::broker);
}

void Incidents::on_disconnected() {
  if (!last_event_) return;
  for (const Worker& worker : s_.workers.devices()) {
    if (worker.online) excuse(worker.info.id);
  }
  // The broker drops a hub that has been frozen for long.
  if (thawed_at_ && s_.now.steady - *thawed_at_ < kShortestFreeze) return;
  begin_outage(Of::broker, "the broker is unreachable",
               "The broker stopped, or the hub lost its connection to it.", s_.now.steady);
}

bool Incidents::watch_services() {
  if (!s_.io.is_connected()) return false;
  bool has_changed = false;
  for (const bus::Role role : Services::kRoles) {
    const Of of = role == bus::Role::voter ? Of::voter : Of::manager;
    const Services::Presence& presence = s_.services.of(role);
    const bool is_gone = is_missing(s_, role);
    if (is_gone == outages_.contains(of) || (!is_gone && !presence.is_heard)) continue;
    has_changed = true;
    const std::string name = bus::service_of(role);
    const Loss loss = presence.has_stopped_orderly ? Loss::stopped : Loss::crashed;
    const std::string cause =
        "The " + name + (presence.was_seen ? loss_text(loss) : " has not started.");
    is_gone ? begin_outage(of, "the " + name + kOffline, cause, s_.now.steady) : end_outage(of);
  }
  return has_changed;
}

void Incidents::excuse(const WorkerId& worker) {
  excused_.insert(worker);
  excused_since_.reset();
}

// If all workers that need the network fall silent together, none of them is at fault.
void Incidents::watch_network(const WorkerId& lost) {
  std::vector<WorkerId> silent;
  std::size_t heard = 0;
  bool has_lost_local = false;
  for (const Worker& worker : s_.workers.devices()) {
    const WorkerId& id = worker.info.id;
    const std::string* trouble = lookup(troubles_, id.text);
    if (!worker.known || (!worker.online && trouble != nullptr && *trouble == kOffline)) continue;
    if (worker.online && !worker.detector.is_silent_for(s_.now.steady, kLately)) {
      if (!is_local(s_, worker)) return;
      ++heard;
    } else {
      silent.push_back(id);
      has_lost_local = has_lost_local || is_local(s_, worker);
    }
  }
  if (silent.size() < 2 || (has_lost_local && heard > 1)) return;
  for (const WorkerId& id : silent) excuse(id);
  begin_outage(Of::network, "the hub has lost contact with its workers",
               fmt::format("The hub lost contact with {} workers at once, so {} may have failed.",
                           silent.size(),
                           heard == 0 ? "the broker or the hub's network link"
                                      : "its network link, a switch or their power supply"),
               s_.workers.at(lost).detector.last_heard());
}

// ---- Workers and jobs ---------------------------------------------------------------------------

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

void Incidents::take_lost_worker(const Worker& worker, Loss loss) {
  const WorkerId& id = worker.info.id;
  const std::string* trouble = lookup(troubles_, id.text);
  if (trouble != nullptr && *trouble == kOffline) return;
  if (loss == Loss::replaced_unseen && recoveries_.contains(start_))
    return recoveries_.at(start_).count_restarted_worker();
  if (loss == Loss::silent && !excused_.contains(id) && !outages_.contains(Of::network) &&
      !s_.control.is_from_leader())
    watch_network(id);
  if (excused_.contains(id)) return;
  compare(id.text, kOffline, troubles_);
  begin_recovery(id, id.text + loss_text(loss));
}

void Incidents::count_lost_images(protocol::JobState state, const Failure& failure,
                                  std::int64_t count) {
  constexpr std::size_t kMaxMessageBytes = 300;
  const bool is_refusal = state == protocol::JobState::refused;
  Burst& burst = bursts_[{state, failure.code}];
  const Milliseconds quiet = s_.now.steady - burst.last;
  if (burst.count == 0 || quiet > burst.pause || added_ - burst.number >= kMaxIncidents) {
    const std::string text = fmt::format("{}: {}", is_refusal ? "images are refused" : "jobs fail",
                                         enum_name(failure.code));
    raise(text, text, /*has_end=*/true);
    // A sender that repeats its mistake now and then must not displace all other incidents.
    const bool is_new = burst.count == 0 || quiet > kLongestBurstPause;
    burst = {.number = added_,
             .pause = is_new ? kBurstPause : std::min(2 * burst.pause, kLongestBurstPause)};
  }
  // A mistake that goes on for months is written only whenever its count has doubled.
  constexpr std::int64_t kExactCounts = 1000;
  const bool was_dirty = needs_write_;
  burst.count += count;
  const bool is_worth_writing = burst.count <= kExactCounts || burst.count >= 2 * burst.written;
  if (is_worth_writing) burst.written = burst.count;
  burst.last = s_.now.steady;
  const bool is_one = burst.count == 1;
  const char* what = is_one ? "job failed" : "jobs failed";
  if (is_refusal) what = is_one ? "image was refused" : "images were refused";
  retell(burst.number,
         fmt::format("{} {} ({}){} {}.", burst.count, what, enum_name(failure.code),
                     is_one ? ":" : ". The latest:", failure.message.substr(0, kMaxMessageBytes)));
  needs_write_ = was_dirty || is_worth_writing;
}

void Incidents::count_lost_subscribers(const std::string& what) {
  Burst& burst = lost_subscribers_;
  if (burst.count == 0 || s_.now.steady - burst.last > kBurstPause ||
      added_ - burst.number >= kMaxIncidents) {
    raise("subscriber", "results are no longer kept for a subscriber", /*has_end=*/false);
    burst = {.number = added_};
  }
  burst.last = s_.now.steady;
  retell(burst.number, ++burst.count == 1
                           ? what + "."
                           : fmt::format("{}. This is the latest of {} cases.", what, burst.count));
}

void Incidents::take(const Notice& notice) {
  using enum Notice::Kind;
  const WorkerId& id = notice.worker;
  if (notice.kind == refused)
    return count_lost_images(protocol::JobState::refused, {notice.code, notice.what}, 1);
  if (notice.kind == accepted) count_held_back(notice.job);
  if (notice.kind == results_lost) return count_lost_subscribers(notice.what);
  if (notice.kind == weights_changed) {
    raise("weight " + id.text, id.text + " found a changed weight", /*has_end=*/false);
    return retell(added_, notice.what);
  }
  if (notice.kind == worker_lost || notice.kind == worker_wrong) {
    const Worker* worker = s_.workers.find(id);
    if (worker == nullptr || is_accelerator(*worker)) return;
    if (notice.kind == worker_lost) return take_lost_worker(*worker, notice.loss);
    const std::size_t before = added_;
    if (worker->online && s_.workers.is_quarantined(id)) compare(id.text, kQuarantined, troubles_);
    if (added_ == before) return;
    begin_recovery(id, id.text + " " + notice.what + "." + doubt_sentence(s_, id));
    const JobSummary* job = s_.find_summary(notice.job);
    if (job != nullptr && !is_internal(*job)) name_job(incidents_.front(), job->id);
    return;
  }
  // A bad image or a cancelled job is no incident of the cluster.
  if (const JobSummary* job =
          notice.kind == finished && !notice.result ? s_.find_summary(notice.job) : nullptr) {
    const protocol::Culprit culprit = kind_of(job->error_code).culprit;
    if (culprit == protocol::Culprit::cluster || culprit == protocol::Culprit::model) {
      count_lost_images(protocol::JobState::failed, {job->error_code, job->error}, 1);
      name_job(numbered(bursts_.at({protocol::JobState::failed, job->error_code}).number), job->id);
    }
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
    retell(number, recovery.story());
  }
  // After a restart of the hub, a lost attempt is noticed only when its task starts again.
  std::erase_if(recoveries_, [&](const auto& entry) {
    const Milliseconds least = entry.first == start_ ? 2 * kTimeToReconnect : kQuickRecovery;
    return entry.second.is_over() && s_.now.steady - entry.second.began() > least;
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
  if (now == before) return;
  if (now.empty()) return add(subject + " is back", false);
  raise(alert_key(subject, now), subject + now, /*has_end=*/true);
}

void Incidents::compare_all() {
  // Whatever is away during an outage of the broker or the network has time to return.
  const bool is_cut_off = outages_.contains(Of::network) ||
                          (excused_since_ && s_.now.steady - *excused_since_ < kTimeToReconnect);
  std::erase_if(excused_, [&](const WorkerId& id) {
    const Worker* worker = s_.workers.find(id);
    return !is_cut_off || worker == nullptr ||
           (excused_since_ && worker->online && worker->detector.last_heard() > *excused_since_);
  });
  const OpenOutage* network = lookup(outages_, Of::network);
  const bool excuses_all = is_cut_off && (network == nullptr ||
                                          s_.now.steady - network->outage.began() < kLongestExcuse);
  std::map<std::string, std::string> troubles;
  for (const Worker& worker : s_.workers.devices()) {
    const WorkerId& id = worker.info.id;
    const bool is_quarantined = s_.workers.is_quarantined(id);
    const char* trouble = !worker.online ? kOffline : is_quarantined ? kQuarantined : "";
    const bool is_clear = worker.known && !excused_.contains(id);
    compare(id.text, is_clear ? std::optional<std::string>(trouble) : std::nullopt, troubles);
  }
  for (const auto& [id, dispute] : s_.checks.disputes) {
    const std::size_t before = added_;
    compare("the results of " + id.text, " are disputed", troubles);
    if (added_ != before) retell(added_, dispute + ".");
  }
  for (const auto& [name, accelerator] : s_.accelerators) {
    std::optional<std::string> trouble;
    if (accelerator.is_serving()) trouble = "";
    if (accelerator.has_failed() && !excuses_all) trouble = " is set aside";
    compare("the accelerator " + name.text, trouble, troubles);
  }
  const GatewayTable::Health& health = s_.gateways.health();
  for (const auto& [name, gateway] : health.gateways) {
    std::optional<std::string> trouble = gateway.is_online ? "" : kOffline;
    if (!gateway.is_online && excuses_all) trouble.reset();
    compare(name == "gateway" ? "the gateway" : "the gateway " + name, trouble, troubles);
  }
  for (const auto& [name, camera] : health.cameras) {
    std::optional<std::string> trouble;
    if (camera.state == protocol::CameraState::online) trouble = "";
    if (camera.state == protocol::CameraState::failed && !excuses_all)
      trouble = ": " + camera.problem;
    compare(kCamera + name, trouble, troubles);
  }
  for (const bus::Announcement::Node& node : s_.control.nodes) {
    compare("the control node " + node.name, node.state == "offline" ? kOffline : "", troubles);
  }
  compare("the hub's disk", s_.disk.is_full() ? " is full" : "", troubles);
  compare("the broker's queue",
          s_.session.overflow_shown_until ? " overflowed, so images were lost" : "", troubles);
  troubles_ = std::move(troubles);
}

void Incidents::update() {
  if (const auto network = outages_.find(Of::network); network != outages_.end()) {
    const Milliseconds since = network->second.outage.began() + 2 * kLately;
    const auto shows_link = [&](const Worker& worker) {
      return worker.online && worker.detector.last_heard() > since &&
             (excused_.contains(worker.info.id) || !is_local(s_, worker));
    };
    if (excused_.empty() || std::ranges::any_of(s_.workers.devices(), shows_link))
      end_outage(Of::network);
  }
  s_.io.is_connected() ? compare_all() : on_disconnected();
  // The count begins again when the broker restarts, and is unknown while its plugin is silent.
  if (const std::int64_t count = s_.broker.images_refused; s_.broker.has_plugin) {
    const std::optional<std::int64_t> before = std::exchange(refused_by_broker_, count);
    if (before && count > *before) {
      count_lost_images(
          protocol::JobState::refused,
          {FailureCode::broker_full, "the broker has no room for them; publish more slowly"},
          count - *before);
    }
  }
  follow_outages();
  follow_recoveries();
  const Milliseconds earliest = s_.now.steady - kIncidentWriteBurst * kIncidentWritePause;
  if (!needs_write_ || s_.now.steady < writable_at_.value_or(earliest)) return;
  needs_write_ = false;
  writable_at_ = std::max(writable_at_.value_or(earliest), earliest) + kIncidentWritePause;
  io_.persist({{{kIncidents, Blob::of(text())}}, {}, {}},
              [this](const Status& status) { needs_write_ = needs_write_ || !status; });
}

std::string Incidents::text() const {
  return dump({{reply::Incident::kList, incidents_},
               {"troubles", troubles_},
               {"machine", s_.config.machine}});
}

}  // namespace hyps::hub

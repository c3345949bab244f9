#include "services/gateway/cameras/fleet.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "common/api/admin/recheck_job.hpp"
#include "common/base/proc_file.hpp"
#include "common/base/text.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/protocol/version.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kHeartbeatTimeout{6000};
constexpr Milliseconds kSettlingTime{1500};  // To hear from every gateway.
constexpr Milliseconds kReportPeriod{1900};  // Also for heartbeats.
constexpr Milliseconds kModelCheckPeriod{5000};
constexpr Milliseconds kHistoryDelay{5000};  // For another gateway's last events to be stored.
constexpr Milliseconds kHistoryTimeout{2000};

Monitor::Tick tick_for(const Camera& camera, const DeployedModel& model,
                       const std::string& watched_labels) {
  std::string wanted = watched_labels;
  for (const auto& threshold : camera.thresholds) wanted += "," + threshold.first;
  Monitor::Tick tick;
  if (const auto missing = home_assistant::missing_labels(wanted, model.labels); !missing.empty()) {
    tick.warnings.push_back(
        fmt::format("{} has no label '{}'; check --threshold and home_assistant_labels",
                    camera.model, fmt::join(missing, "', '")));
  }
  if (!camera.zones.empty() && model.layout.empty()) {
    tick.warnings.push_back("zones have no effect, because " + camera.model + " is not a detector");
  }
  if (!camera.lines.empty() && model.layout.empty()) {
    tick.warnings.push_back("lines have no effect, because " + camera.model + " is not a detector");
  }
  if (model.letterboxes) tick.letterbox = model.inputs.front().shape;
  tick.deployment = model.deployment;
  return tick;
}

std::int64_t camera_memory_mb(const Options& options) {
  if (options.camera_memory > 0) return options.camera_memory >> 20;
  const std::int64_t machine = std::int64_t{::sysconf(_SC_PHYS_PAGES)} * ::sysconf(_SC_PAGESIZE);
  return default_camera_memory(runtime::memory_limit_bytes(), machine) >> 20;
}

Gateway::Memory memory_from(const Json& json) {
  Gateway::Memory memory{json.at("limit_mb").get<std::uint32_t>()};
  for (const auto& [name, mb] : json.at("needs_mb").items()) {
    memory.needs_mb[name] = mb.get<std::uint32_t>();
  }
  json.at("refused").get_to(memory.refused);
  return memory;
}

}  // namespace

Fleet::Fleet(client::Client& client, Catalog& catalog, const Options& options)
    : client_(client),
      catalog_(catalog),
      options_(options),
      recorder_(client),
      memory_(camera_memory_mb(options)) {}

void Fleet::receive(const bus::Message& message) {
  const std::string sender = message.topic.substr(0, message.topic.rfind('/'));
  const std::lock_guard lock(mutex_);
  if (message.topic == client_.answer_topic()) {
    Json outcome = parse_json_or_discard(message.payload.text());
    const auto feed = feeds_.find(text_in(outcome, "source"));
    if (feed != feeds_.end()) feed->second.on_outcome(std::move(outcome));
  } else if (const auto permit = client_.permit_in(message)) {
    const auto feed = feeds_.find(permit->source);
    if (feed != feeds_.end()) feed->second.on_permit(*permit);
  } else if (message.topic.ends_with("/beat")) {
    take_heartbeat(sender, parse_json_or_discard(message.payload.text()));
  } else if (message.payload.empty()) {
    return;  // A retained status was deleted, which stops no gateway.
  } else if (message.payload.text() != bus::kOnline) {
    heartbeats_.erase(sender);
    schedule_history_checks();
  } else if (message.topic == home_assistant::kDefaultBirthTopic) {
    for (auto& [name, feed] : feeds_) feed.rediscover();
  } else {
    sent_heartbeat_ = {};
  }
}

void Fleet::take_heartbeat(const std::string& sender, const Json& json) try {
  if (!is_valid_name(text_in(json, "id"))) {
    heartbeats_.erase(sender);
    return;
  }
  Gateway gateway{json.at("ffmpeg"), json.at("hub"), {}, memory_from(json.at("memory"))};
  for (const auto& [name, cost] : json.at("cameras").get<Costs>()) {
    gateway.cameras.insert(name);
    if (cost > 0 && records_.cameras.contains(name)) costs_[name] = cost;
  }
  if (heartbeats_[sender].gateway.cameras != gateway.cameras) schedule_history_checks();
  heartbeats_[sender] = {text_in(json, "id"), std::move(gateway), runtime::now().steady};
} catch (const Json::exception&) {
  heartbeats_.erase(sender);
}

std::optional<Json> Fleet::due_heartbeat(const Records& records) {
  static const std::string machine = machine_id();
  const std::lock_guard lock(mutex_);
  Json cameras = Json::object();
  for (auto& [name, feed] : feeds_) cameras[name] = feed.cost() > 0 ? feed.cost() : costs_[name];
  Json health = Json::object();
  for (auto& [name, feed] : feeds_) health[name] = feed.health();
  Json memory{{"limit_mb", memory_.limit_mb()},
              {"needs_mb", memory_.measured_mb()},
              {"refused", Json::array()}};
  for (const auto& [name, feed] : feeds_) {
    const std::string& pin = feed.camera().gateway;
    if (!feed.camera().is_enabled || (!pin.empty() && pin != options_.id))
      memory["needs_mb"][name] = 0;
    if (feed.admission() == Admission::refuse) memory["refused"].push_back(name);
  }
  Json heartbeat{{"id", options_.id},
                 {"protocol", protocol::kProtocolVersion},
                 {"ffmpeg", video::find_ffmpeg().ok()},
                 {"hub", !machine.empty() && records.hub_machine == machine},
                 {"cameras", cameras},
                 {"memory", memory},
                 {"health", {{"cameras", health}}}};
  const Milliseconds now = runtime::now().steady;
  if (heartbeat == sent_heartbeat_ && now < heartbeat_due_) return std::nullopt;
  heartbeat_due_ = now + kReportPeriod;
  return sent_heartbeat_ = std::move(heartbeat);
}

std::vector<std::string> Fleet::problems() const {
  std::vector<std::string> problems;
  if (std::string loss = recorder_.problem(); !loss.empty()) problems.push_back(std::move(loss));
  Texts failing;
  for (const auto& [name, feed] : feeds_) {
    const std::string why = feed.webhook()->problem();
    if (!why.empty()) problems.push_back(fmt::format("camera {}: {}", name, why));
    if (!why.empty()) failing.push_back(name);
  }
  if (failing.size() > 2) {  // The hub cuts a long text.
    problems.insert(problems.begin(),
                    fmt::format("the webhooks of {} have problems, which `hyps get cameras` lists",
                                fmt::join(failing, ", ")));
  }
  return problems;
}

void Fleet::reconnected() {
  const std::lock_guard lock(mutex_);
  settled_at_ = runtime::now().steady + kSettlingTime;
  schedule_history_checks();
  sent_heartbeat_ = {};
  for (auto& [name, feed] : feeds_) feed.on_reconnect();
}

void Fleet::update(const Records& records) {
  recorder_.set_has_pictures(records.hub_keeps_event_pictures);
  reconcile(records);
  protocol::CameraReport report{.worker = WorkerId(options_.id)};
  tick_feeds(records, report);
  check_history();
  const bool is_urgent = std::exchange(saturated_, report.saturated) != report.saturated;
  if (feeds_.empty()) return;
  if (!is_urgent && runtime::now().steady < report_at_) return;
  report_at_ = runtime::now().steady + kReportPeriod;
  client_.notify(report);
}

// Returns this gateway's cameras. REQUIRES: mutex_.
std::map<std::string, Admission> Fleet::admit(const Records& records) {
  Gateways gateways{{options_.id, Gateway()}};
  for (const auto& [sender, heartbeat] : heartbeats_) gateways[heartbeat.id] = heartbeat.gateway;
  for (auto& [name, feed] : feeds_) {
    if (const auto mb = feed.memory_mb()) memory_.measure(feed.camera(), *mb);
  }
  std::map<std::string, Admission> admissions;
  std::set<std::string> decoded;
  for (const auto& [name, owner] : assign(records.cameras, gateways, costs_)) {
    if (owner != options_.id) continue;
    const std::string& pin = records.cameras.at(name).gateway;
    if (records.cameras.at(name).is_enabled && (pin.empty() || pin == owner)) {
      decoded.insert(name);
    } else {
      admissions[name] = Admission::wait;  // It is off, or its gateway is offline.
    }
  }
  admissions.merge(memory_.admit(records.cameras, decoded));
  return admissions;
}

void Fleet::reconcile(const Records& records) {
  const std::lock_guard lock(mutex_);
  const Milliseconds now = runtime::now().steady;
  if (now < settled_at_) return;
  std::erase_if(heartbeats_,
                [&](const auto& one) { return now - one.second.at > kHeartbeatTimeout; });
  std::erase_if(costs_, [&](const auto& one) { return !records.cameras.contains(one.first); });
  const auto own = admit(records);

  // A webhook's throttling and cached pictures outlast changes to its camera.
  std::map<std::string, std::shared_ptr<Webhook>> webhooks;
  for (auto& [name, feed] : feeds_) {
    webhooks[name] = feed.webhook();
    const auto wanted = records.cameras.find(name);
    const bool is_off = wanted != records.cameras.end() && !wanted->second.is_enabled;
    if (is_off && feed.camera().is_enabled) feed.turn_off();
  }
  const auto stopped = std::erase_if(feeds_, [&](const auto& feed) {
    return !own.contains(feed.first) || own.at(feed.first) != feed.second.admission() ||
           records.cameras.at(feed.first) != feed.second.camera() ||
           records.sensors != records_.sensors;
  });
  if (stopped > 0) recorder_.flush();
  for (const auto& [name, camera] : records_.cameras) {
    // A standby hub with another store has not removed it.
    if (records.cameras.contains(name) || !records.own_cameras.contains(name)) continue;
    for (auto& message : Monitor::removal(camera, records_.sensors))
      (void)client_.publish(std::move(message));
  }
  for (const auto& [name, admission] : own) {
    if (feeds_.contains(name)) continue;
    const Camera& camera = records.cameras.at(name);
    if (admission == Admission::read) {
      runtime::log_info("camera.started", {{"camera", name}, {"url", video::redacted(camera.url)}});
    } else if (admission == Admission::refuse) {
      runtime::log_warn("camera.refused", {{"camera", name},
                                           {"needs_mb", std::to_string(memory_.need_mb(name))},
                                           {"limit_mb", std::to_string(memory_.limit_mb())}});
    }
    std::shared_ptr<Webhook>& webhook = webhooks[name];
    if (webhook && webhook->url() == webhook_url(camera)) {
      webhook->set_camera(camera);
    } else {
      webhook.reset();
      webhook = std::make_shared<Webhook>(client_, camera);
    }
    feeds_.try_emplace(name, client_, recorder_, webhook, options_, camera, admission,
                       records.sensors);
  }
  if (records.home_assistant_births != records_.home_assistant_births) {
    for (auto& [name, feed] : feeds_) feed.rediscover();
  }
  if (records.unreadable != records_.unreadable) {
    for (const auto& key : records.unreadable)
      runtime::log_error("record.damaged", {{"record", key}});
  }
  if (records.revision != records_.revision) records_ = records;
}

void Fleet::schedule_history_checks() {
  checked_histories_.clear();
  history_check_at_ = runtime::now().steady + kHistoryDelay;
}

Feed* Fleet::next_history_check() {
  const std::lock_guard lock(mutex_);
  if (runtime::now().steady < history_check_at_) return nullptr;
  for (auto& entry : feeds_) {
    const std::string& name = entry.first;
    const auto also_reads_it = [&](const auto& one) {
      return one.second.id != options_.id && one.second.gateway.cameras.contains(name);
    };
    if (checked_histories_.contains(name) || entry.second.health()["state"] != "online" ||
        std::ranges::any_of(heartbeats_, also_reads_it)) {
      continue;
    }
    checked_histories_.insert(name);
    return &entry.second;
  }
  return nullptr;
}

// It checks one camera per call, so that a slow hub does not hold up the heartbeat.
void Fleet::check_history() {
  Feed* feed = next_history_check();
  if (feed == nullptr) return;
  const std::string& name = feed->camera().name;
  auto page = reply::ask<reply::EventPage>(client_, name, kHistoryTimeout);
  const std::lock_guard lock(mutex_);
  if (!page) {
    checked_histories_.erase(name);
    history_check_at_ = runtime::now().steady + kHistoryDelay;
  } else if (checked_histories_.contains(name)) {  // No gateway has come or gone meanwhile.
    feed->on_history(std::move(page->events));
  }
}

void Fleet::tick_feeds(const Records& records, protocol::CameraReport& report) {
  const std::string labels = records.sensors.prefix.empty() ? "" : records.sensors.labels;
  std::erase_if(large_cameras_, [this](const std::string& name) { return !feeds_.contains(name); });
  std::map<std::string, Monitor::Tick> ticks;
  for (auto& [name, feed] : feeds_) {
    const auto model = catalog_.available(feed.camera().model, kModelCheckPeriod);
    ticks[name] =
        model ? tick_for(feed.camera(), **model, labels) : Monitor::Tick{model.error().message};
    if (const Camera& camera = feed.camera(); !camera.recheck.empty()) {
      ticks[name].recheck =
          labels_for_recheck(catalog_, camera.model, camera.recheck, kModelCheckPeriod);
    }
    // An outage changes no camera's size.
    if (model) large_cameras_.erase(name);
    if (model && (*model)->has_regions) large_cameras_.insert(name);
  }
  for (auto& [name, feed] : feeds_) {
    const int side =
        large_cameras_.contains(name)
            ? large_frame_side(feed.camera(), large_cameras_.size(), records.max_image_bytes)
            : feed.camera().max_side;
    feed.tick(std::move(ticks[name]), side, report);
  }
}

}  // namespace hyps::gateway

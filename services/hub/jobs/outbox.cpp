#include "services/hub/jobs/outbox.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/cluster/security/policy.hpp"
#include "services/hub/jobs/results.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

namespace plugin = bus::plugin;

constexpr std::size_t kResultsPerRepeat = 200;
constexpr std::size_t kShownIdBytes = 64;
constexpr Milliseconds kUpkeepPeriod{1000};

std::int64_t day_of(const Now& now) {
  return std::chrono::floor<std::chrono::days>(Milliseconds(now.unix_ms)).count();
}

// A result that the broker would not take must not hold up those behind it.
void fit_into_packet(Publish& outcome, std::int64_t max_packet_bytes) {
  constexpr std::int64_t kLargestPayload = 16 << 20;  // It is the limit of the followers' links.
  constexpr std::int64_t kHeaderBytes = 128;
  const std::int64_t room =
      max_packet_bytes - kHeaderBytes - std::ssize(outcome.topic) - std::ssize(outcome.correlation);
  if (std::ssize(outcome.payload) <= std::min(room, kLargestPayload)) return;
  outcome.payload = as_failure(
      outcome.payload, {FailureCode::result_too_large,
                        fmt::format("the result has {} bytes, which the broker does not take",
                                    outcome.payload.size())});
}

}  // namespace

std::int64_t Outbox::run() {
  if (run_ == 0) run_ = static_cast<std::int64_t>(random_.next() >> 24U) + 1;
  return run_;
}

void Outbox::restore(const OutboxExtent& extent, std::string_view subscribers) {
  log_.restore(extent);
  saved_ = plugin::decode<decltype(saved_)>(subscribers).value_or(saved_);
  for (const plugin::Session& one : saved_) {
    plugin::Session& kept = subscribers_[one.key()] = one;
    kept.acknowledged = std::min(kept.acknowledged, extent.latest);
  }
}

std::optional<plugin::Mark> Outbox::keep(const Publish& outcome, std::uint64_t sequence,
                                         store::Batch& batch) {
  const auto is_owed = [&](const auto& entry) {
    return std::ranges::any_of(entry.second.filters, [&](const auto& filter) {
      return filter.second > 0 && bus::matches(filter.first, outcome.topic);
    });
  };
  if (std::ranges::none_of(subscribers_, is_owed)) return std::nullopt;
  const Position after = s_.outbox.latest;
  return plugin::Mark{run(), after, log_.append(outcome, sequence, batch)};
}

// A report lists its sessions in the order of their IDs.
const plugin::Session* Outbox::find_reported(const Broker& broker, const plugin::Session& session) {
  const auto& sessions = broker.report.sessions;
  const auto found = std::ranges::lower_bound(sessions, session.id, {}, &plugin::Session::id);
  return found != sessions.end() && found->id == session.id && found->user == session.user
             ? &*found
             : nullptr;
}

// As at the gate, a device keeps its session when it gets a password, or one of its own.
void Outbox::inherit(const plugin::Session& reported) {
  for (const char* user : {"", certs::kAnonymous, certs::kSharedUser}) {
    const std::string key = plugin::Session{reported.id, user}.key();
    const plugin::Session* earlier = lookup(subscribers_, key);
    if (earlier == nullptr) continue;
    (subscribers_[reported.key()] = *earlier).user = reported.user;
    return forget(key, nullptr);
  }
}

// Returns the position up to which the subscriber needs nothing.
Outbox::Position Outbox::track(const plugin::Session& reported, bool is_current) {
  const std::string key = reported.key();
  if (!subscribers_.contains(key)) inherit(reported);
  const auto [entry, is_unknown] = subscribers_.try_emplace(key, reported);
  plugin::Session& one = entry->second;
  const Position acknowledged = is_current ? reported.acknowledged : plugin::kUnknown;
  const bool is_new = is_unknown || reported.is_new;
  const Position latest = s_.outbox.latest;
  if (is_new) one.acknowledged = acknowledged == plugin::kUnknown ? latest : acknowledged;
  if (is_new || acknowledged > one.acknowledged) overtaken_.erase(key);
  one.acknowledged = std::max(one.acknowledged, std::min(acknowledged, latest));
  if (is_new) next_save_ = {};
  one.seen_day = day_of(s_.now);
  one.is_new = false;
  one.may_be_transient = reported.may_be_transient;
  // Each broker may know other subscriptions of a subscriber that has moved.
  one.filters.clear();
  for (const auto& [node, broker] : brokers_) {
    const plugin::Session* same = find_reported(broker, one);
    if (same == nullptr) continue;
    for (const auto& [filter, qos] : same->filters)
      one.filters[filter] = std::max(one.filters[filter], qos);
  }
  return one.acknowledged;
}

void Outbox::forget(const std::string& key, const char* why) {
  const plugin::Session* one = lookup(subscribers_, key);
  const auto has_it = [&](const auto& broker) {  // The subscriber may have moved there.
    return find_reported(broker.second, *one) != nullptr;
  };
  if (one == nullptr || std::ranges::any_of(brokers_, has_it)) return;
  const auto ended = subscribers_.extract(key);
  if (why == nullptr || ended.mapped().may_be_transient) return;
  notices_.push_back({.kind = Notice::Kind::results_lost,
                      .job = {},
                      .what = fmt::format("The session of '{}' was ended, because {}",
                                          ended.mapped().id.substr(0, kShownIdBytes), why)});
}

void Outbox::on_report(const BrokerReported& event) {
  auto decoded = plugin::decode<plugin::Report>(event.report.text());
  if (!decoded) {
    brokers_.erase(event.node);
    return;
  }
  Broker& broker = brokers_[event.node];
  const plugin::Report& report = broker.report = std::move(*decoded);
  const bool is_current = report.run == run();
  bool needs_reply = !is_current || !report.ended.empty();
  for (const std::string& key : report.displaced) forget(key, "its user had too many sessions");
  for (const std::string& key : report.ended) forget(key, nullptr);
  for (const plugin::Session& one : report.sessions) {
    if (track(one, is_current) > one.acknowledged || one.is_new) needs_reply = true;
  }
  if (needs_reply) resume(event.node);
  // A plugin repeats its report while it waits, so those before the end of a repeat are outdated.
  if (is_current && broker.repeats == 0) {
    for (const Position after : report.wants_after) repeat(event.node, after);
  }
  next_upkeep_ = s_.now.steady;  // The sooner the positions are written, the less is repeated.
  update_health();
}

void Outbox::on_drop_count(std::string_view count) {
  std::from_chars(count.data(), count.data() + count.size(), foreign_drops_);
  update_health();
}

void Outbox::resume(const std::string& node, std::optional<plugin::Mark> mark) {
  const auto broker = brokers_.find(node);
  if (broker == brokers_.end()) return;
  broker->second.resumed_at = s_.now.steady;
  plugin::Resume resume{run(), s_.outbox.latest, {}, broker->second.report.ended};
  std::ranges::copy(broker->second.report.displaced, std::back_inserter(resume.forgotten));
  for (const plugin::Session& reported : broker->second.report.sessions) {
    if (const plugin::Session* one = lookup(subscribers_, reported.key()))
      resume.acknowledged[one->id] = one->acknowledged;
  }
  Publish message{
      .topic = plugin::kResumeTopic, .payload = plugin::encode(resume), .follower = node};
  if (mark) message.properties.emplace_back(plugin::kMarkProperty, mark->text());
  io_.emit(std::move(message));
}

// A result that cannot be read is skipped, because the next mark reaches back over it.
void Outbox::repeat(const std::string& node, Position after) {
  ++brokers_.at(node).repeats;
  read_outbox(io_, after, kResultsPerRepeat,
              [this, node, after, latest = s_.outbox.latest](const OutboxPage& page) {
                Broker* broker = lookup(brokers_, node);
                if (broker == nullptr) return;
                broker->repeats = std::max(0, broker->repeats - 1);
                if (!page.is_complete && page.records.empty()) return;
                Position sent = after;
                for (const OutboxPage::Record& record : page.records) {
                  for (const OutboxEntry& entry : record.entries) {
                    Publish outcome = entry.message;
                    fit_into_packet(outcome, broker->report.max_packet_bytes);
                    const plugin::Mark mark{run_, std::exchange(sent, entry.number), entry.number,
                                            /*is_repeat=*/true};
                    outcome.properties.emplace_back(plugin::kMarkProperty, mark.text());
                    outcome.follower = node;
                    io_.emit(std::move(outcome));
                  }
                }
                const Position end = page.is_complete ? latest : page.records.back().number;
                resume(node, plugin::Mark{run_, sent, std::max(sent, end), /*is_repeat=*/true});
              });
}

// A subscriber that no broker reports may still return, to a broker that has lost its session.
void Outbox::forget_absent() {
  const std::int64_t today = day_of(s_.now);
  for (const auto& [node, broker] : brokers_) {
    for (const plugin::Session& reported : broker.report.sessions) {
      if (plugin::Session* one = lookup(subscribers_, reported.key())) one->seen_day = today;
    }
  }
  std::vector<std::string> expired;
  for (const auto& [key, one] : subscribers_) {
    if (today - one.seen_day > (one.may_be_transient ? 1 : plugin::kSessionDays))
      expired.push_back(key);
  }
  for (const std::string& key : expired) forget(key, "it was away for over a week");
  std::erase_if(overtaken_, [&](const std::string& key) { return !subscribers_.contains(key); });
}

void Outbox::note_overtaken(Position deleted) {
  for (const auto& [key, one] : subscribers_) {
    if (one.acknowledged >= deleted || !overtaken_.insert(key).second) continue;
    const std::string& id = one.id;
    io_.log(Log::Level::warn, "outbox.overflowed", {{"subscriber", id}});
    notices_.push_back({.kind = Notice::Kind::results_lost,
                        .job = {},
                        .what = fmt::format("The oldest results for '{}' were deleted, because "
                                            "the hub's disk is nearly full",
                                            id.substr(0, kShownIdBytes))});
  }
}

// With many subscribers, their positions are written less often, which only causes more repeats.
void Outbox::save_subscribers() {
  constexpr std::int64_t kBytesPerMillisecond = 16;
  if (s_.now.steady < next_save_) return;
  std::vector<plugin::Session> current;
  current.reserve(subscribers_.size());
  for (const auto& [key, one] : subscribers_) current.push_back(one);
  if (std::exchange(saved_, current) == current) return;
  Blob record = Blob::of(plugin::encode(current));
  next_save_ = s_.now.steady + Milliseconds(std::ssize(record.bytes()) / kBytesPerMillisecond);
  io_.put(kSubscribers, std::move(record));
}

void Outbox::update_health() {
  BrokerHealth health{.has_plugin = brokers_.contains(""),
                      .keeps_sessions = brokers_.contains(""),
                      .subscribers = std::ssize(subscribers_),
                      .results_kept = s_.outbox.count,
                      .messages_dropped = brokers_.contains("") ? 0 : foreign_drops_};
  for (const auto& [node, broker] : brokers_) {
    health.keeps_sessions = health.keeps_sessions && broker.report.keeps_sessions;
    health.images_refused += broker.report.images_refused;
    health.messages_dropped += broker.report.messages_dropped;
    if (broker.report.spool_problem.empty()) continue;
    health.spool_problem =
        "the broker" + (node.empty() ? "" : " of " + node) + ": " + broker.report.spool_problem;
  }
  if (health.has_plugin) health.access = brokers_.at("").report.access;
  for (const std::string& key : overtaken_)
    health.overtaken.push_back(key.substr(0, key.find('\0')));
  if (std::exchange(health_, health) != health) due_.status = true;
}

void Outbox::tick() {
  for (auto& [node, broker] : brokers_) {
    // The broker may have missed the last results.
    if ((broker.report.run != run() || broker.report.latest < s_.outbox.latest) &&
        s_.now.steady - broker.resumed_at > 5 * kUpkeepPeriod)
      resume(node);
  }
  if (s_.now.steady < next_upkeep_) return;
  next_upkeep_ = s_.now.steady + kUpkeepPeriod;
  forget_absent();
  note_overtaken(s_.outbox.overflowed);
  save_subscribers();
  Position unneeded = s_.outbox.latest;
  for (const auto& [key, one] : subscribers_) unneeded = std::min(unneeded, one.acknowledged);
  log_.trim(unneeded);
  update_health();
}

}  // namespace hyps::hub

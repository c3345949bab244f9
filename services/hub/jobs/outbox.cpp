#include "services/hub/jobs/outbox.hpp"

#include <algorithm>
#include <charconv>

#include "common/base/encoding.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

namespace plugin = bus::plugin;

constexpr std::int64_t kMaxOutboxResults = 18'000;
constexpr std::int64_t kMaxOutboxBytes = 96 << 20;
constexpr std::int64_t kMaxReplicatedOutboxBytes = 16 << 20;  // Control nodes hold it in memory.
constexpr std::size_t kResultsPerRepeat = 200;
constexpr std::int64_t kBytesPerRepeat = 256 << 10;
constexpr Milliseconds kUpkeepPeriod{1000};

std::int64_t day_of(const Now& now) {
  return std::chrono::floor<std::chrono::days>(Milliseconds(now.unix_ms)).count();
}

Blob encode_outcome(const Publish& outcome) {
  return Blob::of(outcome.topic + '\0' + to_hex(outcome.correlation) + '\0' + outcome.payload);
}

std::optional<Publish> decode_outcome(const Result<Blob>& record) {
  const std::string_view text = record ? record->text() : "";
  const std::size_t first = text.find('\0');
  const std::size_t second = text.find('\0', first + 1);
  if (second == std::string_view::npos) return std::nullopt;
  return Publish{.topic = std::string(text.substr(0, first)),
                 .payload = std::string(text.substr(second + 1)),
                 .correlation = from_hex(std::string(text.substr(first + 1, second - first - 1)))};
}

}  // namespace

std::int64_t Outbox::run() {
  if (run_ == 0) run_ = static_cast<std::int64_t>(random_.next() >> 24U) + 1;
  return run_;
}

void Outbox::restore(std::map<Position, std::int64_t> sizes, std::string_view subscribers) {
  sizes_ = std::move(sizes);
  for (const auto& [number, bytes] : sizes_) {
    latest_ = number;
    bytes_ += bytes;
  }
  saved_ = plugin::decode<decltype(saved_)>(subscribers).value_or(saved_);
  for (const plugin::Session& one : saved_) {
    latest_ = std::max(latest_, one.acknowledged);
    // Earlier releases kept one for each user of an ID.
    plugin::Session& kept = subscribers_.try_emplace(one.id, one).first->second;
    if (one.seen_day > kept.seen_day) kept = one;
  }
}

void Outbox::keep(Publish& outcome) {
  const auto is_owed = [&](const auto& entry) {
    return std::ranges::any_of(entry.second.filters, [&](const auto& filter) {
      return filter.second > 0 && bus::matches(filter.first, outcome.topic);
    });
  };
  if (std::ranges::none_of(subscribers_, is_owed)) return;
  const plugin::Mark mark{run(), latest_, latest_ + 1};
  latest_ = mark.number;
  Blob record = encode_outcome(outcome);
  bytes_ += sizes_[latest_] = std::ssize(record.bytes());
  // The job's marker is deleted later, so a power cut cannot lose both.
  io_.put(outbox_key(latest_), std::move(record));
  outcome.properties.emplace_back(plugin::kMarkProperty, mark.text());
}

// Returns the position up to which the subscriber needs nothing.
Outbox::Position Outbox::track(const plugin::Session& reported, bool is_current) {
  const auto [entry, is_unknown] = subscribers_.try_emplace(reported.id, reported);
  plugin::Session& one = entry->second;
  const Position acknowledged = is_current ? reported.acknowledged : plugin::kUnknown;
  const bool is_new = is_unknown || reported.is_new;
  if (is_new) one.acknowledged = acknowledged == plugin::kUnknown ? latest_ : acknowledged;
  if (is_new || acknowledged > one.acknowledged) overtaken_.erase(one.id);
  one.acknowledged = std::max(one.acknowledged, std::min(acknowledged, latest_));
  one.seen_day = day_of(s_.now);
  one.is_new = false;
  // Each broker may know other subscriptions of a subscriber that has moved.
  one.filters.clear();
  for (const auto& [node, broker] : brokers_) {
    for (const plugin::Session& same : broker.report.sessions) {
      if (same.id != one.id) continue;
      for (const auto& [filter, qos] : same.filters)
        one.filters[filter] = std::max(one.filters[filter], qos);
    }
  }
  return one.acknowledged;
}

void Outbox::on_report(const BrokerReported& event) {
  auto decoded = plugin::decode<plugin::Report>(event.report.text());
  if (!decoded || decoded->sessions.size() > plugin::kMaxSessions) {
    brokers_.erase(event.node);
    return;
  }
  const plugin::Report& report = brokers_[event.node].report = std::move(*decoded);
  const bool is_current = report.run == run();
  bool needs_reply = !is_current || !report.ended.empty();
  for (const std::string& key : report.ended) {
    const auto has_it = [&](const auto& broker) {  // The subscriber may have moved there.
      return std::ranges::count(broker.second.report.sessions, key, &plugin::Session::id) > 0;
    };
    if (std::ranges::none_of(brokers_, has_it)) subscribers_.erase(key);
  }
  for (const plugin::Session& one : report.sessions) {
    if (track(one, is_current) > one.acknowledged || one.is_new) needs_reply = true;
  }
  if (needs_reply) resume(event.node);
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
  plugin::Resume resume{run(), latest_};
  for (const plugin::Session& reported : broker->second.report.sessions) {
    if (const plugin::Session* one = lookup(subscribers_, reported.id))
      resume.acknowledged[one->id] = one->acknowledged;
  }
  Publish message{
      .topic = plugin::kResumeTopic, .payload = plugin::encode(resume), .follower = node};
  if (mark) message.properties.emplace_back(plugin::kMarkProperty, mark->text());
  io_.emit(std::move(message));
}

// A result that cannot be read is skipped, because the next mark reaches back over it.
void Outbox::repeat(const std::string& node, Position after) {
  const auto sent = std::make_shared<Position>(after);
  auto next = sizes_.upper_bound(after);
  std::int64_t bytes = 0;
  for (std::size_t count = 0;
       next != sizes_.end() && count < kResultsPerRepeat && bytes < kBytesPerRepeat;
       ++next, ++count) {
    bytes += next->second;
    const Position number = next->first;
    io_.read(outbox_key(number), [this, node, sent, number](const Result<Blob>& record) {
      auto outcome = decode_outcome(record);
      if (!outcome)
        return io_.log(Log::Level::error, "record.damaged", {{"record", outbox_key(number)}});
      const plugin::Mark mark{run_, std::exchange(*sent, number), number, /*is_repeat=*/true};
      outcome->properties.emplace_back(plugin::kMarkProperty, mark.text());
      outcome->follower = node;
      io_.emit(std::move(*outcome));
    });
  }
  const Position end = next == sizes_.end() ? latest_ : next->first - 1;
  io_.defer([this, node, sent, end] {
    resume(node, plugin::Mark{run_, *sent, end, /*is_repeat=*/true});
  });
}

// A subscriber that no broker reports may still return, to a broker that has lost its session.
void Outbox::forget_absent() {
  const std::int64_t today = day_of(s_.now);
  for (const auto& [node, broker] : brokers_) {
    for (const plugin::Session& reported : broker.report.sessions) {
      if (plugin::Session* one = lookup(subscribers_, reported.id)) one->seen_day = today;
    }
  }
  std::erase_if(subscribers_, [&](const auto& one) {
    return today - one.second.seen_day > plugin::kSessionDays;
  });
  while (subscribers_.size() > 3 * plugin::kMaxSessions) {
    subscribers_.erase(std::ranges::min_element(
        subscribers_, {}, [](const auto& one) { return one.second.seen_day; }));
  }
  std::erase_if(overtaken_, [&](const std::string& key) { return !subscribers_.contains(key); });
}

// What is repeated must fit into a subscriber's queue at the broker.
void Outbox::trim(store::Batch& batch) {
  std::int64_t max_results = kMaxOutboxResults;
  std::int64_t max_bytes = s_.control.nodes.empty() ? kMaxOutboxBytes : kMaxReplicatedOutboxBytes;
  for (const auto& [node, broker] : brokers_) {
    max_results = std::min(max_results, broker.report.max_messages / 10 * 9);
    max_bytes = std::min(max_bytes, broker.report.max_bytes / 4 * 3);
  }
  Position unneeded = latest_;
  for (const auto& [key, one] : subscribers_) unneeded = std::min(unneeded, one.acknowledged);
  Position deleted = 0;
  while (!sizes_.empty() && (sizes_.begin()->first <= unneeded ||
                             std::ssize(sizes_) > max_results || bytes_ > max_bytes)) {
    deleted = sizes_.begin()->first;
    bytes_ -= sizes_.extract(deleted).mapped();
    batch.deletes.push_back(outbox_key(deleted));
  }
  for (const auto& [key, one] : subscribers_) {
    if (one.acknowledged < deleted && overtaken_.insert(key).second)
      io_.log(Log::Level::warn, "outbox.overflowed", {{"subscriber", one.id}});
  }
}

void Outbox::update_health() {
  BrokerHealth health{.has_plugin = brokers_.contains(""),
                      .keeps_sessions = brokers_.contains(""),
                      .subscribers = std::ssize(subscribers_),
                      .results_kept = std::ssize(sizes_),
                      .messages_dropped = brokers_.contains("") ? 0 : foreign_drops_};
  for (const auto& [node, broker] : brokers_) {
    health.keeps_sessions = health.keeps_sessions && broker.report.keeps_sessions;
    health.images_refused += broker.report.images_refused;
    health.messages_dropped += broker.report.messages_dropped;
  }
  if (health.has_plugin) health.access = brokers_.at("").report.access;
  health.overtaken.assign(overtaken_.begin(), overtaken_.end());
  if (std::exchange(health_, health) != health) due_.status = true;
}

void Outbox::tick() {
  for (auto& [node, broker] : brokers_) {
    // A plugin repeats its report while it waits, so each one is served only once.
    const Position after = std::exchange(broker.report.wants_after, plugin::kUnknown);
    const bool is_current = broker.report.run == run();
    if (is_current && after != plugin::kUnknown) {
      repeat(node, after);
    } else if ((!is_current || broker.report.latest < latest_) &&
               s_.now.steady - broker.resumed_at > 5 * kUpkeepPeriod) {
      resume(node);  // The broker may have missed the last results.
    }
  }
  if (s_.now.steady < next_upkeep_) return;
  next_upkeep_ = s_.now.steady + kUpkeepPeriod;
  forget_absent();
  store::Batch batch;
  trim(batch);
  std::vector<plugin::Session> current;
  current.reserve(subscribers_.size());
  for (const auto& [key, one] : subscribers_) current.push_back(one);
  if (std::exchange(saved_, current) != current)
    batch.puts.emplace_back(kSubscribers, Blob::of(plugin::encode(current)));
  if (!batch.empty()) io_.persist(std::move(batch));
  update_health();
}

}  // namespace hyps::hub

#include "services/broker/subscribers.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "common/cluster/transport/bus.hpp"

namespace hyps::broker {
namespace {

using bus::plugin::kUnknown;

constexpr std::size_t kMaxSessionBytes = 8U << 10U;  // It limits the names and filters.
// A session's queue at the broker gets no more than this, and the rest waits on the hub's disk.
constexpr std::int64_t kWindowResults = 1000;
constexpr std::int64_t kWindowResultBytes = 4 << 20;
constexpr Milliseconds kUsualConfirmation{1000};
constexpr Milliseconds kTimeToSubscribe{1000};

// The broker has made up the ID, or one of hyps's own clients has, so it will not come again.
bool is_random(std::string_view id) {
  return id.starts_with("auto-") || id.starts_with("hyps-cli-") || id.starts_with("hyps-python-");
}

std::size_t bytes_of(const bus::plugin::Session& session) {
  constexpr std::size_t kBytesPerFilter = 8;
  std::size_t bytes = session.id.size() + session.user.size();
  for (const auto& [filter, qos] : session.filters) bytes += filter.size() + kBytesPerFilter;
  return bytes;
}

bool queues(const bus::plugin::Session& session, const std::string& topic) {
  return std::ranges::any_of(session.filters, [&](const auto& one) {
    return one.second > 0 && bus::matches(one.first, topic);
  });
}

bool may_match_results(const std::string& filter) {
  const std::size_t begin = filter.find('/') + 1;
  const std::string model = filter.substr(begin, filter.find('/', begin) - begin);
  const std::string output = "hyps/" + model + "/output";
  return bus::matches(filter, output) || bus::matches(filter, output + "/short");
}

}  // namespace

// Only hyps publishes on these topics, and it retains nothing there, so no option has an effect. A
// session that may have ended gets only results, which wait at the hub and not in its queue.
bool is_restorable(const bus::plugin::Session& session) {
  return std::ranges::all_of(session.filters, [&](const auto& one) {
    const auto covers = [&](const char* ours) { return bus::matches(ours, one.first); };
    return covers("hyps/+/output/#") ||
           (!session.may_be_transient &&
            std::ranges::any_of(std::array{"hyps/+/events", "hyps/camera/+/events",
                                           "hyps/camera/+/result", "hyps/c/+/#", "answers/+/#"},
                                covers));
  });
}

Subscribers::Subscribers(const std::vector<bus::plugin::Session>& restored, const Options& options)
    : window_results_(std::min(kWindowResults, options.max_queued_messages / 2 + 1)),
      window_bytes_(std::min(kWindowResultBytes, options.max_queued_bytes / 4 + 1)),
      max_other_{options.max_queued_messages / 4, options.max_queued_bytes / 2} {
  for (const auto& session : restored) (subscribers_[session.id] = {session}).is_restored = true;
}

void Subscribers::set_time(Milliseconds steady, std::int64_t day) {
  routings_before_tick_ = routings_;
  const bool is_new_second = std::exchange(now_, steady).count() / 1000 != steady.count() / 1000;
  if (std::exchange(today_, day) == day && !is_new_second) return;
  for (auto& [id, one] : subscribers_) {
    if (one.is_connected) one.seen_day = day;
    if (now_ < one.ready_at) continue;
    for (const std::string& filter : std::exchange(one.old_filters, {})) one.filters.erase(filter);
  }
  std::erase_if(subscribers_, [&](const auto& entry) {
    const Subscriber& one = entry.second;
    if (day - one.seen_day <=
        (one.may_be_transient && one.is_restored ? 1 : bus::plugin::kSessionDays))
      return false;
    abandon(one);
    return true;
  });
}

// ---- Sessions -----------------------------------------------------------------------------------

Subscribers::Subscriber* Subscribers::find(const Client& client) {
  const auto found = subscribers_.find(client.id);
  return found == subscribers_.end() ? nullptr : &found->second;
}

std::string_view Subscribers::user_of(std::string_view id) const {
  const auto found = subscribers_.find(id);
  return found == subscribers_.end() ? std::string_view() : found->second.user;
}

// The sessions that get results, and the others, each have a limit for every user.
bool Subscribers::make_room(std::string_view user, bool gets_results, bool is_transient) {
  const auto rank = [](const Subscriber& one) {
    return std::tuple(one.is_connected, !one.may_be_transient, one.seen_day, one.departure);
  };
  std::size_t count = 0;
  const Subscriber* oldest = nullptr;
  for (const auto& [id, one] : subscribers_) {
    if (one.user != user || one.gets_results != gets_results) continue;
    ++count;
    if (oldest == nullptr || rank(one) < rank(*oldest)) oldest = &one;
  }
  if (oldest == nullptr || count < bus::plugin::kMaxSessionsPerUser) return true;
  if (oldest->is_connected || (is_transient && !oldest->may_be_transient)) return false;
  if (gets_results && !oldest->may_be_transient &&
      displaced_.size() < bus::plugin::kMaxSessionsPerUser)
    displaced_.insert(oldest->key());
  abandon(*oldest);
  end(*oldest);
  return true;
}

bool Subscribers::follow(Subscriber& subscriber) {
  if (subscriber.gets_results) return true;
  if (!make_room(subscriber.user, /*gets_results=*/true, subscriber.may_be_transient)) return false;
  subscriber.gets_results = is_urgent_ = true;
  return true;
}

// Mosquitto may keep the session for ever, so its queue must not fill.
void Subscribers::abandon(const Subscriber& subscriber) {
  if (subscriber.gets_results || subscriber.is_restored)
    abandoned_[subscriber.id] = subscriber.connection;
}

bool Subscribers::is_abandoned(const Client& client) const {
  const auto found = abandoned_.find(client.id);
  return found != abandoned_.end() && found->second == client.connection;
}

void Subscribers::end(const Subscriber& subscriber) {
  if (subscriber.gets_results && ended_.size() < bus::plugin::kMaxSessionsPerUser)
    ended_.insert(subscriber.key());
  subscribers_.erase(std::string(subscriber.id));
  is_urgent_ = true;
}

void Subscribers::see(const Client& client) {
  Subscriber* one = find(client);
  if (one == nullptr || client.connection == nullptr) return;
  one->user = client.user;  // Mosquitto gives the session to whoever is admitted with its ID.
  if (client.connection == one->connection) return;
  if (client.starts_clean) return end(*one);
  one->connection = client.connection;
  one->is_connected = true;
  one->is_paused = one->may_be_transient = one->is_restored = false;
  one->seen_day = today_;
  is_urgent_ = true;
}

bool Subscribers::subscribe(const Client& client, const std::string& filter, int qos) {
  abandoned_.erase(std::string(client.id));
  // Mosquitto chooses one member of a group for each message, and does not show a plugin which.
  if (constexpr std::string_view kShared = "$share/"; filter.starts_with(kShared)) {
    return client.starts_clean || qos == 0 ||
           !may_match_results(filter.substr(filter.find('/', kShared.size()) + 1));
  }
  if (Subscriber* known = find(client); known != nullptr && !known->is_connected) {
    known->connection = nullptr;  // A new connection can have the address of one that has ended.
    if (!client.has_subscriptions) {
      lose_queue(*known);
      for (const auto& [old, old_qos] : known->filters) known->old_filters.insert(old);
    }
  }
  see(client);
  Subscriber* one = find(client);
  const bool gets_results = qos > 0 && may_match_results(filter);
  if (one == nullptr) {
    if (client.starts_clean && !(client.is_mqtt5 && gets_results && !is_random(client.id)))
      return true;
    if (client.id.size() + client.user.size() > kMaxSessionBytes ||
        !make_room(client.user, gets_results, client.starts_clean))
      return client.starts_clean || !gets_results;
    const std::string id(client.id);
    one = &(subscribers_[id] = {{id, std::string(client.user)}});
    one->is_new = ended_.erase(one->key()) > 0 || client.starts_clean;
    one->may_be_transient = client.starts_clean;
    one->gets_results = gets_results;
  }
  one->connection = client.connection;
  one->is_connected = true;
  one->seen_day = today_;
  if (gets_results && !follow(*one)) return false;
  one->filters[filter] = qos;
  one->old_filters.erase(filter);
  if (!one->old_filters.empty()) one->ready_at = now_ + kTimeToSubscribe;
  is_urgent_ = true;
  if (bytes_of(*one) <= kMaxSessionBytes) return true;
  one->filters.erase(filter);
  if (gets_results && !client.starts_clean) return false;
  one->has_all_filters = false;
  return true;
}

void Subscribers::unsubscribe(const Client& client, const std::string& filter) {
  Subscriber* one = find(client);
  if (one == nullptr) return;
  one->filters.erase(filter);
  is_urgent_ = true;
  if (one->filters.empty()) end(*one);
}

// This never ends a session, because Mosquitto marks a connection as clean when its client replaces
// it.
void Subscribers::disconnect(const Client& client) {
  abandoned_.erase(std::string(client.id));
  Subscriber* one = find(client);
  if (one == nullptr) return;
  if (client.connection != nullptr) one->connection = client.connection;
  one->is_connected = false;
  one->seen_day = today_;
  one->departure = ++departures_;
}

// Any topic can be a response topic, so a session gets results once an image has named its topic.
void Subscribers::note_response_topic(const std::string& topic) {
  for (auto& [id, one] : subscribers_) {
    if (!one.gets_results && queues(one, topic)) follow(one);
  }
}

// ---- Results ------------------------------------------------------------------------------------

// The broker has dropped the session.
void Subscribers::lose_queue(Subscriber& subscriber) {
  if (!subscriber.unconfirmed.empty())
    subscriber.position = subscriber.unconfirmed.front().number - 1;
  subscriber.unconfirmed.clear();
  subscriber.unconfirmed_bytes = 0;
  subscriber.is_full = false;
  subscriber.others_read = subscriber.others;
}

void Subscribers::note_other_message(const Client& client, std::size_t bytes) {
  Subscriber* one = find(client);
  if (one == nullptr) return;
  ++one->others.count;
  one->others.bytes += static_cast<std::int64_t>(bytes);
}

// Other messages may have filled the session's queue, and Mosquitto would then drop a result.
bool Subscribers::is_crowded(const Subscriber& subscriber) const {
  return subscriber.others.count - subscriber.others_read.count > max_other_.count ||
         subscriber.others.bytes - subscriber.others_read.bytes > max_other_.bytes;
}

void Subscribers::follow_run(std::int64_t run) {
  if (std::exchange(run_, run) == run) return;
  latest_ = 0;
  for (auto& [id, one] : subscribers_) {
    const Volume read = one.others_read;
    lose_queue(one);
    one.others_read = read;
    one.position = one.acknowledged = kUnknown;
  }
  is_urgent_ = true;
}

// Another client may be the one that holds the session's results, which only a result for this
// session alone can show.
bool Subscribers::needs_probe(const Subscriber& subscriber) const {
  if (!subscriber.is_connected || subscriber.unconfirmed.empty()) return false;
  const Delivery& oldest = subscriber.unconfirmed.front();
  return subscriber.last_alone < oldest.routing && now_ - oldest.time > kUsualConfirmation;
}

bool Subscribers::is_ready(const Subscriber& subscriber) const {
  return !subscriber.is_paused && now_ >= subscriber.ready_at &&
         (!subscriber.is_full || needs_probe(subscriber));
}

std::int64_t Subscribers::begin_result(std::string topic, const bus::plugin::Mark& mark,
                                       std::size_t bytes) {
  follow_run(mark.run);
  latest_ = std::max(latest_, mark.number);
  result_ = {std::move(topic), mark, static_cast<std::int64_t>(bytes)};
  for (auto& [id, one] : subscribers_) {
    one.was_offered = one.has_taken = one.is_forbidden = false;
    if (mark.is_repeat && one.position >= mark.after && one.position < mark.number &&
        (needs_probe(one) || is_crowded(one)) && is_ready(one) && queues(one, result_->topic))
      result_->only_for = id;
  }
  return ++routings_;
}

bool Subscribers::take(Subscriber& subscriber) {
  const bus::plugin::Mark& mark = result_->mark;
  subscriber.was_offered = true;
  subscriber.is_paused =
      subscriber.is_paused || (!subscriber.is_connected && is_crowded(subscriber));
  if (!is_ready(subscriber)) return false;
  if (subscriber.position == kUnknown) return !mark.is_repeat;
  if (subscriber.position < mark.after || subscriber.position >= mark.number) return false;
  if (result_->only_for.empty() ? needs_probe(subscriber) || is_crowded(subscriber)
                                : result_->only_for != subscriber.id) {
    is_urgent_ = true;
    return false;
  }
  subscriber.position = mark.number;
  subscriber.unconfirmed.push_back(
      {mark.number, routings_, result_->bytes, now_, subscriber.others, is_crowded(subscriber)});
  subscriber.unconfirmed_bytes += result_->bytes;
  subscriber.is_full = std::ssize(subscriber.unconfirmed) >= window_results_ ||
                       subscriber.unconfirmed_bytes >= window_bytes_;
  // The broker checks this one result again when the client returns, which shows its return.
  subscriber.is_paused = !subscriber.is_connected;
  subscriber.has_taken = true;
  return true;
}

bool Subscribers::may_receive(const Client& client) {
  if (!result_) return true;
  Subscriber* one = find(client);
  const bool is_followed = one != nullptr && one->gets_results && queues(*one, result_->topic);
  if (is_followed && one->has_taken) return true;  // It has several matching filters.
  const bool receives = is_followed ? take(*one) : !result_->mark.is_repeat;
  result_->receivers += receives ? 1 : 0;
  return receives;
}

void Subscribers::withhold(const Client& client) {
  if (Subscriber* one = find(client)) one->is_forbidden = true;
}

void Subscribers::end_result() {
  const auto result = std::exchange(result_, std::nullopt);
  if (!result) return;
  for (auto at = subscribers_.begin(); at != subscribers_.end();) {
    Subscriber& one = (at++)->second;
    if (!one.gets_results || !one.old_filters.empty()) continue;
    if (one.has_taken && result->receivers == 1) one.last_alone = routings_;
    if (one.is_forbidden || !queues(one, result->topic)) {
      if (one.position >= result->mark.after)
        one.position = std::max(one.position, result->mark.number);
    } else if (!one.was_offered && one.may_be_transient && !one.is_restored) {
      end(one);
    } else if (!one.was_offered) {
      lose_queue(one);
      one.connection = nullptr;
      one.is_connected = false;
      one.is_paused = true;
    }
  }
}

void Subscribers::resume(const bus::plugin::Resume& resume) {
  follow_run(resume.run);
  latest_ = std::max(latest_, resume.latest);
  for (const std::string& key : resume.forgotten) {
    ended_.erase(key);
    displaced_.erase(key);
  }
  for (auto& [id, one] : subscribers_) {
    const auto found = resume.acknowledged.find(one.id);
    if (found == resume.acknowledged.end()) continue;
    one.is_new = false;
    one.position = std::max(one.position, found->second);
    confirm_until(one, found->second);
  }
  is_urgent_ = true;
}

void Subscribers::confirm_until(Subscriber& subscriber, Position number) {
  auto& unconfirmed = subscriber.unconfirmed;
  for (; !unconfirmed.empty() && unconfirmed.front().number <= number; unconfirmed.pop_front()) {
    subscriber.unconfirmed_bytes -= unconfirmed.front().bytes;
    subscriber.others_read = unconfirmed.front().others;
  }
  if (!subscriber.is_full || 2 * std::ssize(unconfirmed) > window_results_ ||
      2 * subscriber.unconfirmed_bytes > window_bytes_)
    return;
  subscriber.is_full = false;
  is_urgent_ = true;
}

// A client acknowledges in order. The queue of an absent one is only freed when its session ends.
void Subscribers::confirm(std::int64_t routing) {
  for (auto& [id, one] : subscribers_) {
    const auto found = std::ranges::lower_bound(one.unconfirmed, routing, {}, &Delivery::routing);
    if (!one.is_connected || found == one.unconfirmed.end() || found->routing != routing) continue;
    if (!found->may_be_dropped || routing <= routings_before_tick_) {
      confirm_until(one, found->number);
      continue;
    }
    // It was freed at once, so it never went into the queue.
    one.position = found->number - 1;
    for (; !one.unconfirmed.empty() && one.unconfirmed.back().number > one.position;
         one.unconfirmed.pop_back())
      one.unconfirmed_bytes -= one.unconfirmed.back().bytes;
    one.is_full = false;
    one.ready_at = now_ + kUsualConfirmation;
  }
}

bus::plugin::Report Subscribers::report() const {
  bus::plugin::Report report{.run = run_, .latest = latest_};
  report.ended.assign(ended_.begin(), ended_.end());
  report.displaced.assign(displaced_.begin(), displaced_.end());
  std::set<Position> behind;
  for (const auto& [id, one] : subscribers_) {
    if (!one.gets_results) continue;
    report.sessions.emplace_back(one).acknowledged =
        one.unconfirmed.empty() ? one.position : one.unconfirmed.front().number - 1;
    if (one.position != kUnknown && one.position < latest_ && is_ready(one))
      behind.insert(one.position);
  }
  // A session that lacks one result must not wait for another that lacks a week's.
  if (!behind.empty()) report.wants_after = {*behind.begin(), *behind.rbegin()};
  return report;
}

std::vector<bus::plugin::Session> Subscribers::to_save() const {
  std::vector<bus::plugin::Session> sessions;
  for (const auto& [id, one] : subscribers_) {
    if (one.has_all_filters && (one.gets_results || is_restorable(one)))
      sessions.push_back({.id = one.id,
                          .user = one.user,
                          .filters = one.filters,
                          .seen_day = one.seen_day,
                          .may_be_transient = one.may_be_transient,
                          .gets_results = one.gets_results});
  }
  return sessions;
}

}  // namespace hyps::broker

#include "services/broker/subscribers.hpp"

#include <algorithm>
#include <utility>

#include "common/cluster/transport/bus.hpp"

namespace hyps::broker {
namespace {

using bus::plugin::kUnknown;

constexpr std::size_t kMaxSessionBytes = 8U << 10U;  // It limits the names and filters.
constexpr std::size_t kMaxUnconfirmed = 50'000;      // More than a queue holds.
// A user's own access list may withhold some results from a wildcard, which makes counting them
// unreliable.
constexpr Milliseconds kWildcardMargin{120'000};
// With a longer backlog of other messages, a queue might drop results.
constexpr Milliseconds kShortBacklog{2000};
constexpr Milliseconds kLongestBacklog{120'000};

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

bool may_miss_by_rights(const bus::plugin::Session& session) {
  return !session.user.empty() && std::ranges::any_of(session.filters, [](const auto& one) {
    return one.first.find_first_of("+#") != std::string::npos;
  });
}

}  // namespace

Subscribers::Subscribers(const std::vector<bus::plugin::Session>& restored, bool has_gate)
    : has_gate_(has_gate) {
  for (const auto& session : restored) subscribers_[session.id] = {session};
}

void Subscribers::set_time(Milliseconds steady, std::int64_t day) {
  now_ = steady;
  if (std::exchange(today_, day) == day) return;
  for (auto& [id, one] : subscribers_) {
    if (one.is_connected) one.seen_day = day;
  }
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

Subscribers::Subscriber* Subscribers::add(const Client& client) {
  if (client.id.size() + client.user.size() > kMaxSessionBytes) return nullptr;
  const std::string id(client.id);
  if (subscribers_.size() >= bus::plugin::kMaxSessions) {
    const auto oldest = std::ranges::min_element(subscribers_, {}, [](const auto& entry) {
      const Subscriber& one = entry.second;
      return std::tuple(one.is_connected, !one.may_be_transient, one.seen_day);
    });
    if (oldest->second.is_connected || (client.starts_clean && !oldest->second.may_be_transient))
      return nullptr;
    end(oldest->second);
  }
  Subscriber& added = subscribers_[id] = {{id, std::string(client.user)}};
  added.is_new = ended_.erase(added.id) > 0 || client.starts_clean;
  added.may_be_transient = client.starts_clean;
  return &added;
}

void Subscribers::end(const Subscriber& subscriber) {
  if (ended_.size() < bus::plugin::kMaxSessions) ended_.insert(subscriber.id);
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
  one->is_paused = one->may_be_transient = false;
  const Milliseconds backlog = std::exchange(one->backlog, {});
  if (backlog > kShortBacklog) one->ready_at = now_ + std::min(backlog, kLongestBacklog);
  one->seen_day = today_;
  is_urgent_ = true;
}

void Subscribers::subscribe(const Client& client, const std::string& filter, int qos) {
  if (Subscriber* known = find(client); known != nullptr && !known->is_connected) {
    known->connection = nullptr;  // A new connection can have the address of one that has ended.
    if (!client.has_subscriptions) lose_queue(*known);
  }
  see(client);
  Subscriber* one = find(client);
  const bool may_last =
      !client.starts_clean ||
      (client.is_mqtt5 && qos > 0 && !is_random(client.id) && may_match_results(filter));
  if (one == nullptr && may_last) one = add(client);
  if (one == nullptr) return;
  one->connection = client.connection;
  one->is_connected = true;
  one->seen_day = today_;
  one->filters[filter] = qos;
  if (bytes_of(*one) > kMaxSessionBytes) {
    one->filters.erase(filter);
    one->has_all_filters = false;
  }
  is_urgent_ = true;
}

void Subscribers::unsubscribe(const Client& client, const std::string& filter) {
  Subscriber* one = find(client);
  if (one == nullptr) return;
  one->filters.erase(filter);
  is_urgent_ = true;
  if (one->filters.empty()) end(*one);
}

void Subscribers::disconnect(const Client& client) {
  see(client);
  Subscriber* one = find(client);
  if (one != nullptr) one->is_connected = false;
}

bool Subscribers::is_current(const Subscriber& subscriber) const {
  return today_ - subscriber.seen_day <=
         (subscriber.may_be_transient ? 1 : bus::plugin::kSessionDays);
}

// ---- Results ------------------------------------------------------------------------------------

// The broker has dropped the session.
void Subscribers::lose_queue(Subscriber& subscriber) {
  if (!subscriber.unconfirmed.empty())
    subscriber.position = subscriber.unconfirmed.front().number - 1;
  subscriber.unconfirmed.clear();
  subscriber.backlog = {};
}

// A slow client reads a megabyte or 1,000 messages per second.
void Subscribers::note_other_message(const Client& client, std::size_t bytes) {
  Subscriber* one = find(client);
  if (one != nullptr && !one->is_connected) one->backlog += Milliseconds(1 + bytes / 1000);
}

void Subscribers::follow_run(std::int64_t run) {
  if (std::exchange(run_, run) == run) return;
  latest_ = 0;
  for (auto& [id, one] : subscribers_) {
    one.position = one.acknowledged = kUnknown;
    one.unconfirmed.clear();
  }
  is_urgent_ = true;
}

void Subscribers::begin_result(std::string topic, const bus::plugin::Mark& mark) {
  follow_run(mark.run);
  latest_ = std::max(latest_, mark.number);
  result_ = {std::move(topic), mark};
  for (auto& [id, one] : subscribers_) one.was_offered = one.has_taken = one.is_forbidden = false;
}

bool Subscribers::may_receive(const Client& client) {
  if (!result_) return true;
  const bus::plugin::Mark& mark = result_->mark;
  Subscriber* one = find(client);
  if (one == nullptr || !queues(*one, result_->topic)) return !mark.is_repeat;
  one->was_offered = true;
  if (one->has_taken) return true;  // It has several matching filters.
  one->is_paused = one->is_paused || one->backlog > kShortBacklog;
  if (one->is_paused || now_ < one->ready_at) return false;
  if (one->position == kUnknown) return !mark.is_repeat;
  if (one->position < mark.after || one->position >= mark.number) return false;
  one->position = mark.number;
  one->unconfirmed.push_back({mark.number, now_});
  if (one->unconfirmed.size() > kMaxUnconfirmed) one->unconfirmed.pop_front();
  // The broker checks this one result again when the client returns, which shows its return.
  one->is_paused = !one->is_connected;
  one->has_taken = true;
  return true;
}

void Subscribers::withhold(const Client& client) {
  if (Subscriber* one = find(client)) one->is_forbidden = true;
}

void Subscribers::end_result() {
  const auto result = std::exchange(result_, std::nullopt);
  if (!result) return;
  for (auto at = subscribers_.begin(); at != subscribers_.end();) {
    Subscriber& one = (at++)->second;
    if (one.is_forbidden || !queues(one, result->topic)) {
      if (one.position >= result->mark.after)
        one.position = std::max(one.position, result->mark.number);
    } else if (!one.was_offered && one.may_be_transient) {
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
  ended_.clear();
  for (auto& [id, one] : subscribers_) {
    const auto found = resume.acknowledged.find(one.id);
    if (found == resume.acknowledged.end()) continue;
    one.is_new = false;
    one.position = std::max(one.position, found->second);
    while (!one.unconfirmed.empty() && one.unconfirmed.front().number <= found->second)
      one.unconfirmed.pop_front();
  }
  is_urgent_ = true;
}

// A client acknowledges in order, so whatever the broker still holds for it is among its latest.
void Subscribers::confirm(std::size_t held) {
  for (auto& [id, one] : subscribers_) {
    if (!one.is_connected) continue;
    const Milliseconds before =
        !has_gate_ && may_miss_by_rights(one) ? now_ - kWildcardMargin : now_;
    while (one.unconfirmed.size() > held && one.unconfirmed.front().time <= before) {
      one.unconfirmed.pop_front();
      is_urgent_ = true;
    }
  }
}

bus::plugin::Report Subscribers::report() const {
  bus::plugin::Report report{.run = run_, .latest = latest_};
  report.ended.assign(ended_.begin(), ended_.end());
  for (const auto& [id, one] : subscribers_) {
    if (!is_current(one)) continue;
    report.sessions.emplace_back(one).acknowledged =
        one.unconfirmed.empty() ? one.position : one.unconfirmed.front().number - 1;
    const bool is_behind = one.position != kUnknown && one.position < latest_ && !one.is_paused &&
                           now_ >= one.ready_at;
    if (is_behind && (report.wants_after == kUnknown || one.position < report.wants_after))
      report.wants_after = one.position;
  }
  return report;
}

std::vector<bus::plugin::Session> Subscribers::to_save() const {
  std::vector<bus::plugin::Session> sessions;
  for (const auto& [id, one] : subscribers_) {
    if (is_current(one) && one.has_all_filters)
      sessions.push_back({.id = one.id,
                          .user = one.user,
                          .filters = one.filters,
                          .seen_day = one.seen_day,
                          .may_be_transient = one.may_be_transient});
  }
  return sessions;
}

}  // namespace hyps::broker

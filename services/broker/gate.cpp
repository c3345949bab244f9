#include "services/broker/gate.hpp"

#include <utility>

#include "common/cluster/messaging/topics.hpp"

namespace hyps::broker {
namespace {

bool is_query(const std::string& topic) {
  return topic == bus::kQueries || (topic.starts_with("hyps/c/") && topic.ends_with("/out"));
}

// A safe worker hosts accelerators, as workers with names that have no certificate. This returns
// the host's own topic for such a worker's, and otherwise what classify() returns.
std::string topic_for_rights(std::string_view user, const std::string& topic,
                             const certs::Policy& policy) {
  if (!topic.starts_with("hyps/w/") && !topic.starts_with("hyps/worker/"))
    return bus::classify(topic, policy);
  const std::size_t begin = topic.find('/', topic.find('/') + 1) + 1;
  const std::string name = topic.substr(begin, topic.find('/', begin) - begin);
  if (policy.users.contains(name)) return topic;
  const auto host = policy.users.find(std::string(user));
  if (host == policy.users.end() || host->second.role != "worker") return topic;
  return std::string(topic).replace(begin, name.size(), host->second.name);
}

}  // namespace

std::vector<std::string> Gate::set_policy(certs::Policy policy) {
  if (policy == policy_) return {};
  policy_ = std::move(policy);
  permissions_.clear();
  for (const auto& [user, holder] : policy_.users) permissions_.emplace(user, holder);
  std::vector<std::string> expelled;
  for (const auto& [id, visit] : visits_) {
    if (identify(visit.credentials) != visit.user) expelled.push_back(id);
  }
  return expelled;
}

std::optional<std::string> Gate::identify(const Credentials& credentials) const {
  const bool has_certificate = !credentials.serial.empty();
  const bool is_anonymous = !has_certificate && credentials.password_hash.empty();
  const auto found = policy_.users.find(is_anonymous ? certs::kAnonymous : credentials.user);
  if (found == policy_.users.end() || policy_.revoked.contains(credentials.serial)) return {};
  // The policy has a hash for the anonymous user, so that an old certificate's name is no way in.
  if (is_anonymous && found->second.password_hash.empty()) return {};
  if (!is_anonymous && !has_certificate && credentials.password_hash != found->second.password_hash)
    return {};
  return found->first;
}

// A client with the same ID would end the other's connection, and get its waiting results.
bool Gate::may_take(const std::string& user, std::string_view id, std::string_view keeper) const {
  const certs::Holder& holder = policy_.users.at(user);
  if (id == bus::kInputSession) return holder.role == "hub";
  if (id.starts_with(bus::kReservedIds)) return id.starts_with(bus::reserved_id(holder.name, ""));
  const auto visit = visits_.find(id);
  const std::string_view owner = visit == visits_.end() ? keeper : visit->second.user;
  if (owner == user || !permissions_.contains(owner)) return true;
  // A device keeps its session when it gets a password, or one of its own.
  return visit == visits_.end() && user != certs::kAnonymous &&
         (owner == certs::kAnonymous || owner == certs::kSharedUser);
}

std::optional<std::string> Gate::admit(const Client& client, const Credentials& credentials,
                                       std::string_view keeper) {
  auto user = identify(credentials);
  if (!user || !may_take(*user, client.id, keeper)) return {};
  visits_[std::string(client.id)] = {client.connection, *user, credentials};
  return user;
}

bool Gate::is_connected(const Client& client) const {
  const auto visit = visits_.find(client.id);
  return visit != visits_.end() && visit->second.connection == client.connection;
}

void Gate::leave(const Client& client) {
  if (is_connected(client)) visits_.erase(std::string(client.id));
}

// Every connection has a user. A session without one is from the time when the cluster was open.
const bus::Permissions* Gate::permissions_of(std::string_view user) const {
  const auto found = permissions_.find(user);
  if (found != permissions_.end()) return &found->second;
  return user.empty() ? &of_any_client_ : nullptr;
}

bool Gate::may_write(const Client& client, const std::string& topic) const {
  // Mosquitto does not let a plugin stamp a last will.
  if (!is_connected(client) && (is_query(topic) || bus::parse_input_topic(topic))) return false;
  const bus::Permissions* permissions = permissions_of(client.user);
  return permissions != nullptr &&
         permissions->may_write(topic_for_rights(client.user, topic, policy_));
}

bool Gate::may_read(std::string_view user, const std::string& topic) const {
  const bus::Permissions* permissions = permissions_of(user);
  return permissions != nullptr && permissions->may_read(topic_for_rights(user, topic, policy_));
}

std::optional<std::pair<std::string, std::string>> Gate::stamp(std::string_view user,
                                                               const bus::Message& message) const {
  const auto found = policy_.users.find(std::string(user));
  if (found == policy_.users.end()) return {};
  const certs::Holder& holder = found->second;
  if (bus::parse_input_topic(message.topic)) return {{bus::kSenderProperty, holder.name}};
  const bool is_public = holder.role == "user" || holder.role == "home-assistant" ||
                         of_any_client_.may_read(bus::classify(message.response_topic, policy_));
  if (message.response_topic.empty() || !is_public || !is_query(message.topic)) return {};
  return {{bus::kPublicProperty, "1"}};
}

}  // namespace hyps::broker

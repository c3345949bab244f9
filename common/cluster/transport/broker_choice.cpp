#include "common/cluster/transport/broker_choice.hpp"

#include <algorithm>
#include <utility>

namespace hyps::bus {

BrokerChoice::BrokerChoice(std::vector<Address> given, const Announcement& remembered)
    : given_(std::move(given)), broker_(given_.front()) {
  directory_.cluster = remembered.cluster;
  directory_.nodes = remembered.nodes;
}

void BrokerChoice::adopt(const Announcement& announcement) {
  current_ = announcement;
  if (announcement.cluster != directory_.cluster) term_ = 0;
  if (announcement.term < term_) return;
  term_ = announcement.term;
  directory_.cluster = announcement.cluster;
  directory_.nodes = announcement.nodes;
  for (auto& node : directory_.nodes) node.state.clear();
}

void BrokerChoice::move_to_other(bool (*is_wanted)(const Announcement&)) {
  const auto found =
      std::ranges::find_if(others_, [&](const auto& other) { return is_wanted(other.second); });
  if (found == others_.end()) return;
  const auto entry = others_.extract(found);
  broker_ = entry.key();
  adopt(entry.mapped());
}

void BrokerChoice::receive(const Address& from, const Announcement& announcement) {
  const bool is_foreign = !directory_.cluster.empty() && !announcement.cluster.empty() &&
                          announcement.cluster != directory_.cluster;
  others_.erase(from);
  if (from == broker_ ||
      (!is_foreign && announcement.is_from_leader() && announcement.term >= term_)) {
    broker_ = from;
    adopt(announcement);
  } else if (!is_foreign) {
    others_[from] = announcement;
  }
  if (current_.is_retired) move_to_other([](const auto& other) { return other.cluster.empty(); });
}

void BrokerChoice::note_unreachable() {
  move_to_other([](const auto& other) { return other.leader.empty() && !other.problem.empty(); });
}

bool BrokerChoice::expects_leader() const {
  const auto is_healthy = [](const Announcement& one) {
    return !one.node.empty() && one.problem.empty() && !one.is_retired;
  };
  return is_healthy(current_) ||
         std::ranges::any_of(others_, [&](const auto& other) { return is_healthy(other.second); });
}

std::vector<Address> BrokerChoice::other_brokers() const {
  std::vector<Address> others;
  if (given_.size() > 1) {
    others = given_;
  } else {
    // A client of another listener, such as the one for people, uses that on every node.
    const int own_port = given_.front().port;
    const bool is_announced = std::ranges::any_of(
        directory_.nodes, [&](const auto& node) { return node.broker.port == own_port; });
    for (const auto& node : directory_.nodes) {
      if (node.name == current_.node) continue;
      others.push_back({node.broker.host, is_announced ? node.broker.port : own_port});
    }
  }
  std::erase(others, broker_);
  return others;
}

}  // namespace hyps::bus

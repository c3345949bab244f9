#include "common/transport/broker_choice.hpp"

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

void BrokerChoice::receive(const Address& from, const Announcement& announcement) {
  if (from == broker_) return adopt(announcement);
  leaderless_.erase(from);
  const bool is_foreign = !directory_.cluster.empty() && announcement.cluster != directory_.cluster;
  if (announcement.cluster.empty() || is_foreign) return;
  if (announcement.leader.empty() && !announcement.problem.empty())
    leaderless_[from] = announcement;
  if (!announcement.is_from_leader() || announcement.term < term_) return;
  broker_ = from;
  adopt(announcement);
}

void BrokerChoice::note_unreachable() {
  if (leaderless_.empty()) return;
  const auto entry = leaderless_.extract(leaderless_.begin());
  broker_ = entry.key();
  adopt(entry.mapped());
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

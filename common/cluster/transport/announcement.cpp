#include "common/cluster/transport/announcement.hpp"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/text.hpp"

namespace hyps::bus {
namespace {

constexpr std::size_t kMaxAnnouncedNodes = 8;

bool is_valid(const Address& address) {
  return !address.host.empty() && address.port > 0 && address.port < 65536;
}

}  // namespace

Result<std::vector<Address>> parse_addresses(const std::string& text, int default_port) {
  std::vector<Address> addresses;
  for (const std::string& item : split(text, ',')) {
    const std::size_t colon = item.rfind(':');
    Address address{item.substr(0, colon), default_port};
    if (colon != std::string::npos) {
      const char* end = item.data() + item.size();
      const auto [rest, error] = std::from_chars(item.data() + colon + 1, end, address.port);
      if (error != std::errc() || rest != end) address.port = 0;
    }
    if (!is_valid(address)) {
      return invalid("'" + item + "' is not a broker address; write HOST:PORT");
    }
    addresses.push_back(std::move(address));
  }
  return addresses;
}

std::string Announcement::refusal() const {
  if (leader == node) return {};
  const std::string subject = std::string(kRefusalPrefix) + node;
  if (leader.empty())
    return subject + " " + (problem.empty() ? "is waiting for a leader" : problem);
  const auto found = std::ranges::find(nodes, leader, &Node::name);
  return subject + " does not lead; connect to " + leader +
         (found == nodes.end() ? "" : " at " + found->broker.text());
}

nlohmann::json json_of(const Announcement& announcement) {
  auto nodes = nlohmann::json::array();
  for (const auto& node : announcement.nodes) {
    nodes.push_back({{"name", node.name},
                     {"host", node.broker.host},
                     {"port", node.broker.port},
                     {"page_port", node.page_port},
                     {"state", node.state}});
  }
  return {{"cluster", announcement.cluster},
          {"term", announcement.term},
          {"node", announcement.node},
          {"leader", announcement.leader},
          {"nodes", nodes},
          {"survives_failure", announcement.survives_failure},
          {"problem", announcement.problem},
          {"retired", announcement.is_retired}};
}

std::string encode(const Announcement& announcement) {
  return json_of(announcement).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::optional<Announcement> decode_announcement(std::string_view text) {
  try {
    const auto json = parse_json(text);
    Announcement announcement;
    json.at("cluster").get_to(announcement.cluster);
    json.at("term").get_to(announcement.term);
    json.at("node").get_to(announcement.node);
    json.at("leader").get_to(announcement.leader);
    json.at("survives_failure").get_to(announcement.survives_failure);
    json.at("problem").get_to(announcement.problem);
    json.at("retired").get_to(announcement.is_retired);
    if (json.at("nodes").size() > kMaxAnnouncedNodes) return std::nullopt;
    for (const auto& node : json.at("nodes")) {
      announcement.nodes.push_back({node.at("name"),
                                    {node.at("host"), node.at("port")},
                                    node.at("page_port"),
                                    node.at("state")});
      if (!is_valid(announcement.nodes.back().broker)) return std::nullopt;
    }
    return announcement;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace hyps::bus

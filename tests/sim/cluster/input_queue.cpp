#include "input_queue.hpp"

#include <algorithm>

#include "common/cluster/messaging/topics.hpp"

namespace hyps::sim {

InputQueue::InputQueue() : filters{bus::kAllInputs, bus::kHubClaim, bus::kHubStatuses} {}

void InputQueue::on_published(const bus::Message& message) {
  if (message.topic.ends_with("/output")) owed.erase(message.correlation);
  if (message.topic == bus::kHubClaim) retained_claim = message;
  const auto matches = [&](const std::string& filter) {
    return bus::matches(filter, message.topic);
  };
  if (message.is_expendable || std::ranges::none_of(filters, matches)) return;
  messages.emplace_back(message).retained = false;
  if (message.correlation.starts_with(kSentOnce)) owed.insert(message.correlation);
}

void InputQueue::subscribe(const std::string& filter) {
  filters.insert(filter);
  if (filter == bus::kHubClaim && retained_claim) messages.push_back(*retained_claim);
}

}  // namespace hyps::sim

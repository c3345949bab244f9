// The topics that a client names, and the policy that a hub leaves for its broker.
#include "common/cluster/messaging/access.hpp"

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/transport/bus.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string topic = fuzz::text_of(data, size);
  (void)certs::decode_policy(topic);
  if (!bus::is_valid_topic(topic)) return 0;
  const certs::Policy policy{.users = {{"me", {"me", "user"}}, {"op", {"op", "operator"}}}};
  const bus::Permissions user(policy.users.at("me"));
  const std::string kind = bus::classify(topic, policy);
  const bool is_image = bus::parse_input_topic(topic).has_value();
  if (user.may_write(kind)) {
    fuzz::require(!bus::peer_of_outbox(topic) && !bus::worker_of_beat(topic) &&
                      !bus::parse_status_topic(topic) && !topic.starts_with("hyps/hub/"),
                  "a user writes as a service");
    fuzz::require(!is_image || !user.may_read(kind), "a user reads an image");
  }
  // A reply on such a status topic is public, so it gets no picture.
  if (topic.starts_with("hyps/c/op/") && !bus::matches(bus::kAllStatus, topic))
    fuzz::require(!user.may_read(kind), "a user reads an operator's reply");
  return 0;
}

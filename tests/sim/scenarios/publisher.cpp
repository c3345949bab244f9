#include "tests/sim/scenarios/publisher.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/codec.hpp"

namespace hyps::sim {

constexpr const char* kJpegSignature = "\xff\xd8\xff\xe0";

Publisher::Publisher(Site& site, const std::string& name, Load load)
    : Process(site.world, site.network, name,
              load.in_flight > 0 ? Milliseconds(1000) : load.period),
      load_(std::move(load)),
      image_(Blob::of(kJpegSignature + std::string(load_.image_bytes, 0))) {}

void Publisher::on_start() {
  bus_ = make_bus({bus::inbox({bus::Role::client, name()}), bus::output_topic(load_.model)}, {},
                  {std::bind_front(&Publisher::receive, this), [] {}, [] {}});
  bus_->start();
  for (int i = 0; i < load_.in_flight; ++i) send_image("", world_.clock.now());
}

void Publisher::on_tick() {
  if (load_.in_flight == 0 && load_.cameras == 0) send_image("", world_.clock.now());
  for (int i = 0; i < load_.cameras; ++i) {
    later(load_.period * i / load_.cameras, [this, camera = "camera" + std::to_string(i)] {
      if (!load_.offers) return send_image(camera, world_.clock.now());
      if (!offered_.insert_or_assign(camera, world_.clock.now()).second) return;
      const protocol::FrameOffer offer{load_.model, camera, std::uint32_t(load_.period.count())};
      (void)bus_->publish({bus::outbox({bus::Role::client, name()}), protocol::encode(offer)});
    });
  }
}

void Publisher::send_image(const std::string& camera, Milliseconds taken_at) {
  const std::string job = fmt::format("{}-{}", name(), taken_at_.size());
  taken_at_[job] = taken_at;
  bus::Message message{
      .topic = bus::input_topic(load_.model, load_.are_rechecks ? "camera0" : camera),
      .payload = image_,
      .properties = {{"job-id", job}}};
  if (!camera.empty()) message.properties.emplace_back("keep", "newest");
  if (!camera.empty() || load_.are_rechecks) message.properties.emplace_back("durability", "none");
  (void)bus_->publish(std::move(message));
}

void Publisher::receive(const bus::Message& message) {
  if (message.topic != bus::output_topic(load_.model)) {
    return bus::unpack(message.payload, [this](const Result<protocol::Message>& frame) {
      const std::string& camera = std::get<protocol::FramePermit>(frame.value()).source;
      if (const auto offer = offered_.extract(camera)) send_image(camera, offer.mapped());
    });
  }
  const auto outcome = parse_json(message.payload.text());
  const auto job = taken_at_.find(outcome.at("job"));
  if (job == taken_at_.end() || outcome.at("state") == "superseded") return;
  const Milliseconds now = world_.clock.now();
  outcomes.push_back({now, now - job->second, outcome.at("state") != "done"});
  if (load_.in_flight > 0) send_image("", now);
}

}  // namespace hyps::sim

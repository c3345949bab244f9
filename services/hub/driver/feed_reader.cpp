#include "services/hub/driver/feed_reader.hpp"

#include "common/base/encoding.hpp"
#include "common/cluster/security/envelope.hpp"
#include "services/hub/driver/input_batches.hpp"

namespace hyps::hub {

// The plugin's property follows all those of the publisher.
bool is_queued_by_broker(const bus::Message& image) {
  return !image.properties.empty() && image.properties.back().first == bus::plugin::kQueuedProperty;
}

FeedReader::FeedReader(const State& state, std::string secret,
                       std::function<void(const Event&)> take)
    : s_(state), secret_(std::move(secret)), take_(std::move(take)) {
  taken_.rules.is_known = true;
  // While a store is being decrypted, its key only opens what was sealed before.
  if (const auto key = seal::public_key_of(secret_); key && s_.config.store_encrypted)
    taken_.rules.public_key = to_hex(*key);
}

void FeedReader::on_connected(bus::Session& session, std::uint64_t seed) {
  session_ = &session;
  has_plugin_ = false;
  taken_.reader = static_cast<std::int64_t>(seed >> 2U);
  begin_again();
}

void FeedReader::begin_again() {
  ++taken_.reader;
  taken_.ticket = {};
  next_index_ = 0;
  received_.reset();
  unsynced_.clear();
  update_rules();
  report();
}

// Returns whether they have changed.
bool FeedReader::update_rules() {
  std::set<std::string> frame_models;
  for (const auto& [name, model] : s_.models) {
    if (!model.spec.is_durable()) frame_models.insert(name.text);
  }
  return std::exchange(taken_.rules.frame_models, frame_models) != frame_models;
}

void FeedReader::report() {
  constexpr Milliseconds kReportPeriod{3000};
  next_report_ = s_.now.steady + kReportPeriod;
  session_->publish({.topic = bus::plugin::kTakenTopic,
                     .payload = Blob::of(bus::plugin::encode(taken_)),
                     .is_expendable = true});
}

bool FeedReader::on_message(const bus::Message& message) {
  if (message.topic != bus::plugin::kFeedTopic) return false;
  const auto delivery = bus::plugin::decode<bus::plugin::Delivery>(message.correlation);
  if (session_ == nullptr || !delivery || delivery->reader != taken_.reader) return true;
  has_plugin_ = true;
  if (delivery->index != next_index_++) {
    begin_again();
  } else if (delivery->ticket != bus::plugin::Ticket()) {
    take_image(*delivery, message.payload);
  }
  return true;
}

void FeedReader::take_image(const bus::plugin::Delivery& delivery, const Blob& payload) {
  Blob record = payload;
  if (delivery.is_sealed) {
    auto opened = seal::open_envelope(secret_, payload.text());
    record = opened ? Blob::of(std::move(*opened)) : Blob();
  }
  QueuedInput event{delivery.ticket.stream, delivery.ticket.serial};
  if (auto input = bus::plugin::decode_input(record)) {
    parse_input(std::move(input->message), input->has_waited, [&](const Event& parsed) {
      if (const auto* image = std::get_if<UserInput>(&parsed)) event.input = *image;
    });
  }
  received_ = delivery.ticket;
  take_(std::move(event));
}

void FeedReader::tick() {
  if (session_ != nullptr && has_plugin_ && (update_rules() || s_.now.steady >= next_report_))
    report();
}

void FeedReader::end_round() {
  if (const auto ticket = std::exchange(received_, std::nullopt))
    unsynced_.emplace_back(s_.io.requested_syncs(), *ticket);
  const bus::plugin::Ticket before = taken_.ticket;
  for (; !unsynced_.empty() && unsynced_.front().first <= s_.io.completed_syncs();
       unsynced_.pop_front())
    taken_.ticket = unsynced_.front().second;
  if (session_ != nullptr && taken_.ticket != before) report();
}

}  // namespace hyps::hub

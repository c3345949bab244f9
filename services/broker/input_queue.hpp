// InputQueue: holds each durable image until the hub has synced it (README.md, "Images"). It is
// pure.
#pragma once

#include "common/cluster/messaging/topics.hpp"
#include "services/broker/options.hpp"
#include "services/broker/spool.hpp"

namespace hyps::broker {

class InputQueue {
 public:
  struct Start {
    bus::plugin::SpoolRules rules = {};
    Ticket last_on_disk = {};
    std::int64_t stream = 1;  // It exceeds that of `last_on_disk`.
  };
  InputQueue(Options options, Start start);

  // Whether this message belongs in the queue. Frames and requests for missed results do not.
  [[nodiscard]] bool takes(const bus::Message& message, const bus::InputTopic& input) const;
  // Why an image must be refused, or an empty string.
  [[nodiscard]] std::string problem(std::int64_t bytes, bool is_queued) const;
  void add(const bus::Message& image, const bus::InputTopic& input);

  void on_taken(const bus::plugin::Taken& taken);
  void on_disconnect() { reader_.reset(); }
  [[nodiscard]] bool has_reader() const { return reader_.has_value(); }
  void set_time(Milliseconds now);
  void set_other_bytes(std::int64_t bytes) { other_bytes_ = bytes; }  // Of Mosquitto's queues.
  // The messages that the hub's session should get now.
  std::vector<bus::Message> take_deliveries();

  // What the spool should do now. REQUIRES: on_spooled() has followed the previous work.
  [[nodiscard]] std::optional<SpoolWork> spool_work(bool is_stopping) const;
  void on_spooled(SpoolState state);
  [[nodiscard]] const std::string& spool_problem() const { return spool_problem_; }
  [[nodiscard]] const bus::plugin::SpoolRules& rules() const { return rules_; }

 private:
  using Images = std::deque<QueuedImage>;

  [[nodiscard]] bool is_feeding() const { return reader_.value_or(0) != 0; }
  [[nodiscard]] bool fits_memory(std::int64_t waiting, std::int64_t bytes) const;
  [[nodiscard]] bool holds(std::int64_t count, std::int64_t waiting, std::int64_t bytes) const;
  void set_rules(const bus::plugin::SpoolRules& rules);
  [[nodiscard]] const QueuedImage* next_to_send() const;
  bus::Message deliver(const QueuedImage& image);

  const Options options_;
  bus::plugin::SpoolRules rules_;
  Milliseconds now_{0};
  std::int64_t other_bytes_ = 0;

  // The oldest images are on the disk, and the first of those also in `loaded_`.
  Images loaded_;
  Images fresh_;
  std::int64_t loaded_bytes_ = 0;
  std::int64_t fresh_bytes_ = 0;
  Ticket last_on_disk_;
  Ticket latest_;
  std::string spool_problem_;
  Milliseconds next_write_{0};
  Milliseconds loss_shown_until_{0};

  std::optional<std::int64_t> reader_;
  std::int64_t deliveries_ = 0;
  bool owes_probe_ = false;
  Ticket taken_;
  Ticket sent_;
  std::deque<std::pair<Ticket, std::int64_t>> in_flight_;  // With the size of each image.
  std::int64_t in_flight_bytes_ = 0;
};

// The outcome of an image that the broker does not pass on, as the hub would publish it.
bus::Message refusal_of(const bus::Message& image, const bus::InputTopic& input,
                        const std::string& why);

}  // namespace hyps::broker

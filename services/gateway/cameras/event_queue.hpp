// The events that the hub has yet to store, when to send them, and a record of those that are lost
// (README.md, "Events"). A pure core.
#pragma once

#include <deque>
#include <optional>

#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "common/cluster/protocol/client.hpp"

namespace hyps::gateway {

class EventQueue {
 public:
  // Adds the events of one frame. A full queue drops its oldest batch, and a half-full one the new
  // thumbnails.
  void push(protocol::PutEvents batch, Milliseconds now);
  [[nodiscard]] bool empty() const { return batches_.empty(); }
  // The camera's latest queued scene.
  [[nodiscard]] std::optional<std::string> scene_of(const std::string& camera) const;

  // Ends the delay of the batches that are queued now.
  void flush();
  // When to send the next request. It is nullopt if the queue is empty.
  [[nodiscard]] std::optional<Milliseconds> due() const;
  // Merges the oldest batches. REQUIRES: !empty(), and finish() follows before the next push().
  protocol::PutEvents next_request();
  // Takes the hub's reply. Returns false if the request must be repeated later.
  bool finish(const Status& reply, Milliseconds now);
  // Postpones the next request, because the hub is offline. That is not a problem here.
  void wait_for_hub(Milliseconds now);

  // Describes the events that the hub fails to store, and the losses until there has been none for
  // ten minutes. Otherwise it is empty.
  [[nodiscard]] std::string problem(Milliseconds now) const;

 private:
  struct Batch {
    protocol::PutEvents put;
    Milliseconds due{0};
    bool is_sent_alone = false;  // It was in a request that the hub found malformed.
  };

  void pop();
  void drop_oldest(std::string why, Milliseconds now);

  std::deque<Batch> batches_;
  std::size_t bytes_ = 0;
  std::size_t events_ = 0;
  Milliseconds busy_until_{0};  // Each event extends it.

  std::size_t batches_in_request_ = 0;
  Milliseconds retry_at_{0};
  std::optional<Milliseconds> report_failure_at_;
  std::string why_failed_;

  std::size_t lost_ = 0;  // Events.
  std::string why_lost_;
  Milliseconds reported_until_{0};
};

}  // namespace hyps::gateway

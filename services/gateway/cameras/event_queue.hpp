// The batches of events that the hub has yet to store, and a record of those that are lost. A pure
// core.
#pragma once

#include <deque>
#include <optional>

#include "common/base/time.hpp"
#include "common/protocol/client.hpp"

namespace hyps::gateway {

class EventQueue {
 public:
  // Drops the batch if the queue is full, and its frames if the queue is long.
  void push(protocol::PutEvents batch, bool keeps_frames, Milliseconds now);
  [[nodiscard]] bool empty() const { return batches_.empty(); }
  // These two require a batch.
  [[nodiscard]] const protocol::PutEvents& front() const { return batches_.front(); }
  void pop();
  // The camera's latest queued scene.
  [[nodiscard]] std::optional<std::string> scene_of(const std::string& camera) const;

  void note_loss(const protocol::PutEvents& batch, std::string why, Milliseconds now);
  // Describes the losses until there has been none for ten minutes. Otherwise it is empty.
  [[nodiscard]] std::string problem(Milliseconds now) const;

 private:
  std::deque<protocol::PutEvents> batches_;
  std::size_t text_bytes_ = 0;
  std::size_t lost_ = 0;  // Events.
  std::string why_lost_;
  Milliseconds reported_until_{0};
};

}  // namespace hyps::gateway

// What people ask (API.md).
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "services/hub/events.hpp"

namespace hyps::hub {

struct Api;

inline constexpr std::size_t kMaxJobsListed = 200;
inline constexpr std::size_t kThumbnailPixels = 320;
struct Question {
  std::string what;
  std::string name = {};
  std::string state = {};             // of jobs in a list; empty: any
  std::size_t most = kMaxJobsListed;  // of them
  std::size_t pixels = kThumbnailPixels;
  // These filter camera events.
  std::string label = {};
  std::size_t since_unix_ms = 0;
  std::size_t until_unix_ms = SIZE_MAX;
  std::size_t before = SIZE_MAX;  // A sequence.
  std::size_t offset = 0;         // In a checkpoint's file.
  bool is_from_operator = false;  // It came on the topic of commands.
};
// Takes the JSON, or why there is none: at once, or when it has been read.
using Replier = std::function<void(const Result<std::string>&)>;
void answer_question(const Api& api, const Question& question, const Replier& reply);

void on_query(Api& api, const Peer& peer, const protocol::Query& query);

}  // namespace hyps::hub

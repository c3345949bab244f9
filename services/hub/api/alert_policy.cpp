#include "services/hub/api/alert_policy.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/api/replies/story.hpp"

namespace hyps::hub {
namespace {

constexpr Milliseconds kTimeToTell{3000};  // By then, the story says what became of the jobs.
constexpr Milliseconds kShortestQuiet{60'000};
constexpr Milliseconds kLongestQuiet{3'600'000};
constexpr int kQuietOverGap = 4;

}  // namespace

void AlertPolicy::observe(const std::string& key, const Trouble& trouble, Now now) {
  const auto [entry, is_new] = episodes_.try_emplace(key);
  Episode& episode = entry->second;
  // A trouble that keeps returning must stay away for longer before its end is believed.
  const Milliseconds gap =
      is_new || episode.is_present ? Milliseconds(0) : now.steady - episode.seen;
  episode.quiet_ms = std::clamp(std::max(Milliseconds(episode.quiet_ms), kQuietOverGap * gap),
                                kShortestQuiet, kLongestQuiet)
                         .count();
  if (is_new || episode.is_over) {
    episode.is_over = episode.is_announced = false;
    episode.began = now.steady;
    episode.began_unix_ms = now.unix_ms;
  }
  episode.text = trouble.text;
  if (!trouble.story.empty()) episode.story = trouble.story;
  episode.has_end = trouble.has_end;
  episode.is_of_camera = trouble.is_of_camera;
  episode.seen = now.steady;
}

std::vector<AlertMessage> AlertPolicy::step(const Troubles& troubles, Now now) {
  for (const auto& [key, trouble] : troubles) observe(key, trouble, now);
  std::vector<AlertMessage> messages;
  for (auto& [key, episode] : episodes_) {
    episode.is_present = troubles.contains(key);
    if (episode.is_over) continue;
    const auto say = [&, &one = episode](const char* event, std::string story) {
      messages.push_back(
          {{{}, event, now.unix_ms, one.text, std::move(story)}, 0, one.is_of_camera});
    };
    const Milliseconds absence = now.steady - episode.seen;
    if (!episode.is_announced && now.steady - episode.began >= kTimeToTell) {
      episode.is_announced = true;
      say("incident", episode.story.empty() ? episode.text : episode.story);
    } else if (episode.is_announced && absence.count() >= episode.quiet_ms) {
      episode.is_over = true;
      const std::int64_t ms = now.unix_ms - absence.count() - episode.began_unix_ms;
      if (episode.has_end)
        say("resolved",
            fmt::format("Resolved after {}: {}.",
                        reply::duration_text(std::max<std::int64_t>(ms, 0)), episode.text));
    }
  }
  std::erase_if(episodes_, [&](const auto& entry) {
    return entry.second.is_over && now.steady - entry.second.seen > kLongestQuiet;
  });
  for (AlertMessage& message : messages) {
    for (const auto& [key, episode] : open()) {
      if (episode.is_announced && episode.has_end) message.open.push_back(episode.text);
    }
  }
  return messages;
}

AlertPolicy::Episodes AlertPolicy::open() const {
  Episodes open = episodes_;
  std::erase_if(open, [](const auto& entry) { return entry.second.is_over; });
  return open;
}

void AlertPolicy::restore(Episodes open, Now now) {
  episodes_ = std::move(open);
  for (auto& [key, episode] : episodes_) episode.began = episode.seen = now.steady;
}

}  // namespace hyps::hub

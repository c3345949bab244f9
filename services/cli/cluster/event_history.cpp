#include "services/cli/cluster/event_history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>

#include "common/api/admin/records.hpp"
#include "common/api/replies/replies.hpp"
#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/cluster/period.hpp"
#include "services/cli/output/event_table.hpp"
#include "services/cli/output/indented.hpp"

namespace hyps::cli {
namespace {

using Events = std::vector<Json>;

struct EventQuery : reply::Base {
  std::string what = reply::EventPage::kQuery, name{}, label{}, state{};
  std::optional<std::int64_t> since_unix_ms{}, until_unix_ms{};
  std::optional<std::uint64_t> most{}, before{};
  HYPS_KEYS(what, name, label, reply::kIfSet, state, since_unix_ms, until_unix_ms, most, before)
};

Result<Events> fetch_events(Client& client, const EventFilter& filter) {
  constexpr std::size_t kLatest = 100;
  EventQuery query;
  query.name = printable(filter.camera);
  query.label = printable(filter.label);
  if (filter.rejected) query.state = "rejected";
  HYPS_TRY(const Period period, parse_period(filter.since, filter.until, runtime::now().unix_ms));
  if (!filter.since.empty()) query.since_unix_ms = period.since_unix_ms;
  if (!filter.until.empty()) query.until_unix_ms = period.until_unix_ms;
  Events events;
  while (true) {
    if (filter.since.empty()) query.most = kLatest - events.size();
    HYPS_TRY(const Json json, client.public_query(query));
    HYPS_TRY(auto page, reply::read<reply::EventPage>(json));
    std::ranges::move(page.events, std::back_inserter(events));
    if (!page.more || page.events.empty()) break;
    if (filter.since.empty() && events.size() >= kLatest) {
      fmt::print(stderr, "These are the latest {} events; use --since for more.\n", kLatest);
      break;
    }
    HYPS_TRY(const auto oldest, reply::read<reply::StoredEvent>(events.back()));
    query.before = oldest.sequence;
  }
  std::ranges::reverse(events);  // Their times cannot order them, because a clock may step back.
  return events;
}

Status write_pictures(Client& client, const CameraEvents& events, const std::string& folder) {
  std::size_t count = 0;
  for (const CameraEvent& event : events) {
    if (!event.has_picture) continue;
    const auto json = client.public_query({{"what", "event_picture"}, {"name", event.id}});
    if (!json && json.error().kind == ErrorKind::not_found) continue;  // It has just expired.
    if (!json) return json.error();
    HYPS_TRY(auto thumbnail, reply::read<reply::EventPicture>(*json));
    ImageResult result;
    if (const auto& [score, box, picture, times] = event.sighting; box) {
      // The box refers to the whole frame, of which the picture is a smaller copy.
      const auto [width, height] = picture.sides();
      const double scale = std::min(kEventPictureSide / std::max(width, height), 1.0);
      result.kind = ImageResult::Kind::boxes;
      result.detections.push_back({0, score, *box * Point{scale, scale}, event.label});
    }
    HYPS_CHECK(write_drawn(Blob::of(std::move(thumbnail.jpeg)), result,
                           drawn_names({event.id + ".jpg"}, folder)[0]));
    ++count;
  }
  fmt::print(stderr, "{} pictures are written{}\n", count,
             count == 0 ? "; the hub stores them only with store_event_pictures" : "");
  return {};
}

}  // namespace

Result<int> get_events(const Cli& cli, Client& client, const EventFilter& filter,
                       const std::string& folder) {
  HYPS_TRY(const Events stored, fetch_events(client, filter));
  if (cli.json()) fmt::print("{}\n", indented(nlohmann::json{{"events", stored}}));
  if (cli.json() && folder.empty()) return kOk;
  HYPS_TRY(const CameraEvents events, read_events(stored));
  if (!cli.json()) fmt::print("{}", event_table(events));
  if (!folder.empty()) HYPS_CHECK(write_pictures(client, events, folder));
  return kOk;
}

}  // namespace hyps::cli

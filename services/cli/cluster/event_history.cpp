#include "services/cli/cluster/event_history.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/api/admin/records.hpp"
#include "common/api/replies/json.hpp"
#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/cluster/period.hpp"
#include "services/cli/output/event_table.hpp"

namespace hyps::cli {
namespace {

using Events = std::vector<nlohmann::json>;

Result<Events> fetch_events(Client& client, const EventFilter& filter) {
  constexpr std::size_t kLatest = 100;
  nlohmann::json query{
      {"what", "events"}, {"name", printable(filter.camera)}, {"label", printable(filter.label)}};
  if (filter.rejected) query["state"] = "rejected";
  HYPS_TRY(const Period period, parse_period(filter.since, filter.until, runtime::now().unix_ms));
  if (!filter.since.empty()) query["since_unix_ms"] = period.since_unix_ms;
  if (!filter.until.empty()) query["until_unix_ms"] = period.until_unix_ms;
  // An earlier hub would find nothing, and does not know this query.
  if (names_in(filter.label).size() > 1) {
    const auto known = client.public_query({{"what", "cameras"}});
    if (!known && known.error().kind == ErrorKind::invalid) {
      return Error{ErrorKind::unsupported, "several labels need hyps 0.5.0 on the hub"};
    }
  }
  Events events;
  for (bool has_more = true; has_more;) {
    if (filter.since.empty()) query["most"] = kLatest - events.size();
    const auto page = client.public_query(query);
    if (!page && page.error().message.starts_with("'label' is not a valid query key")) {
      return Error{ErrorKind::unsupported,
                   "camera events need hyps 0.4.0 on the hub; upgrade the hub"};
    }
    if (!page) return page.error();
    for (const nlohmann::json& event : page->at("events")) {
      // A hub before 0.5.0 lists both kinds.
      if ((text_in(event, "event") == "reject") == filter.rejected) events.push_back(event);
      query["before"] = event.at("sequence");
    }
    has_more = page->at("more");
    if (has_more && filter.since.empty() && events.size() >= kLatest) {
      fmt::print(stderr, "These are the latest {} events; use --since for more.\n", kLatest);
      break;
    }
  }
  std::ranges::reverse(events);  // Their times cannot order them, because a clock may step back.
  return events;
}

Status write_pictures(Client& client, const CameraEvents& events, const std::string& folder) {
  std::size_t count = 0;
  for (const CameraEvent& event : events) {
    if (!event.has_picture) continue;
    const auto reply = client.public_query({{"what", "event_picture"}, {"name", event.id}});
    if (!reply && reply.error().kind == ErrorKind::not_found) continue;  // It has just expired.
    if (!reply) return reply.error();
    ImageResult result;
    if (const auto& [score, box, picture, times] = event.sighting; box) {
      // The box refers to the whole frame, of which the picture is a smaller copy.
      const auto [width, height] = picture.sides();
      const double scale = std::min(kEventPictureSide / std::max(width, height), 1.0);
      result.kind = ImageResult::Kind::boxes;
      result.detections.push_back({0, score, *box * Point{scale, scale}, event.label});
    }
    HYPS_CHECK(write_drawn(Blob::of(reply->at("jpeg").get<std::string>()), result,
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
  if (cli.json()) fmt::print("{}\n", nlohmann::json{{"events", stored}}.dump(2));
  if (cli.json() && folder.empty()) return kOk;
  HYPS_TRY(const CameraEvents events, read_events(stored));
  if (!cli.json()) fmt::print("{}", event_table(events));
  if (!folder.empty()) HYPS_CHECK(write_pictures(client, events, folder));
  return kOk;
}

}  // namespace hyps::cli

// What operators have stored in the hub.
#pragma once

#include <set>

#include "common/api/admin/api_key.hpp"
#include "common/api/admin/logins.hpp"
#include "common/api/settings/camera.hpp"
#include "common/api/settings/patch.hpp"
#include "common/cluster/client/client.hpp"
#include "common/cluster/protocol/accelerators.hpp"
#include "common/vision/home_assistant/messages.hpp"

namespace hyps {

inline constexpr const char* kDefaultDetectorRecord = "default/detector";
inline constexpr int kEventPictureSide = 480;  // The longest side of a thumbnail in the history.

struct Records {
  std::map<std::string, std::string> texts;  // All of them, by key.
  std::map<std::string, protocol::Accelerator> accelerators;
  std::map<std::string, Camera> cameras;
  std::map<std::string, ApiKey> keys;
  Logins logins;
  std::string default_detector;
  home_assistant::Settings sensors;
  std::vector<std::string> unreadable;  // The keys of records that were skipped.
  std::string revision;
  std::string hub_machine;
  bool hub_keeps_event_pictures = false;
  std::int64_t max_image_bytes = 0;
  std::uint64_t home_assistant_births = 0;  // On a custom topic.
  std::set<std::string> own_cameras;        // Those that this hub's store has or had.
};

// Returns `known` if nothing has changed.
Result<Records> fetch_records(client::Client& client, Milliseconds timeout = Milliseconds(10'000),
                              Records known = {});

// An empty value removes the record.
Status put_record(client::Client& client, const std::string& key, const std::string& value);
Status patch_record(client::Client& client, const Patch& patch);

}  // namespace hyps

#include "common/api/admin/records.hpp"

#include "common/cluster/runtime/process.hpp"

namespace hyps {
namespace {

bool add_record(const std::string& key, const std::string& text, Records& records) {
  const std::string name = key.substr(key.find('/') + 1);
  try {
    if (key == kDefaultDetectorRecord) parse_json(text).get_to(records.default_detector);
    if (key.starts_with(kKeyRecords)) records.keys.emplace(name, parse_json(text).get<ApiKey>());
    if (key.starts_with(kLoginRecords)) parse_json(text).get_to(records.logins.people[name]);
    if (key.starts_with(kSessionRecords)) parse_json(text).get_to(records.logins.sessions[name]);
    if (key.starts_with(protocol::kAcceleratorRecords)) {
      if (const auto one = protocol::parse_accelerator(text)) records.accelerators[name] = *one;
    }
    if (!key.starts_with(kCameraRecords)) return true;
    auto camera = parse_json(text).get<Camera>();
    return camera.name == name && check(camera) &&
           records.cameras.emplace(name, std::move(camera)).second;
  } catch (const Json::exception&) {
    return false;
  }
}

}  // namespace

Result<Records> fetch_records(client::Client& client, Milliseconds timeout, Records known) try {
  HYPS_TRY(const Json reply,
           client.request(protocol::Query{0, "records", known.revision}, timeout));
  const bool is_unchanged = reply.at("revision") == known.revision;
  Records records = is_unchanged ? std::move(known) : Records();
  records.logins.hub_clock_offset_ms =
      reply.at("unix_ms").get<std::int64_t>() - runtime::now().steady.count();
  if (is_unchanged) return records;
  reply.at("revision").get_to(records.revision);
  reply.at("machine").get_to(records.hub_machine);
  reply.at("event_pictures").get_to(records.hub_keeps_event_pictures);
  reply.at("max_image_bytes").get_to(records.max_image_bytes);
  reply.at("home_assistant").get_to(records.sensors);
  reply.at("home_assistant_births").get_to(records.home_assistant_births);
  reply.at("own_cameras").get_to(records.own_cameras);
  for (const auto& [key, text] : reply.at("records").get_to(records.texts)) {
    if (!add_record(key, text, records)) records.unreadable.push_back(key);
  }
  return records;
} catch (const Json::exception&) {
  return Error{ErrorKind::corrupt, "the hub's records are malformed"};
}

Status put_record(client::Client& client, const std::string& key, const std::string& value) {
  HYPS_CHECK(client.request(protocol::PutRecord{0, key, value}));
  return {};
}

Status patch_record(client::Client& client, const Patch& patch) {
  return put_record(client, "", patch.text());
}

}  // namespace hyps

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

Result<Records> fetch_records(client::Client& client, Milliseconds timeout, Records known) {
  const auto reply = client.request(protocol::Query{0, "records", known.revision}, timeout);
  if (!reply && reply.error().kind == ErrorKind::invalid) {
    return Error{ErrorKind::unsupported,
                 "cameras and the HTTP API need hyps 0.3.0 on the hub; upgrade the hub"};
  }
  if (!reply) return reply.error();
  Records records;
  records.revision = text_in(*reply, "revision");
  if (reply->contains("unix_ms") && reply->at("unix_ms").is_number_integer())
    records.logins.hub_clock_offset_ms =
        reply->at("unix_ms").get<std::int64_t>() - runtime::now().steady.count();
  known.logins.hub_clock_offset_ms = records.logins.hub_clock_offset_ms;
  if (!known.revision.empty() && records.revision == known.revision) return known;
  records.hub_machine = text_in(*reply, "machine");
  try {
    const protocol::Capabilities hub{reply->value("capabilities", std::vector<std::string>())};
    records.hub_takes_offers = hub.has(protocol::capability::kOffers);
    records.hub_keeps_events = hub.has(protocol::capability::kEvents);
    records.hub_keeps_event_pictures = reply->value("event_pictures", false);
    records.max_image_bytes = reply->value("max_image_bytes", std::int64_t{0});
    reply->at("home_assistant").get_to(records.sensors);
    if (reply->contains("own_cameras"))
      reply->at("own_cameras").get_to(records.own_cameras.emplace());
    records.home_assistant_births = reply->value("home_assistant_births", std::uint64_t{0});
    records.hub_takes_patches = reply->value("patches", false);
    for (const auto& [key, text] : reply->at("records").get_to(records.texts)) {
      if (!add_record(key, text, records)) records.unreadable.push_back(key);
    }
  } catch (const Json::exception&) {
    return Error{ErrorKind::corrupt, "the hub's records are malformed; check its version"};
  }
  return records;
}

Status put_record(client::Client& client, const std::string& key, const std::string& value) {
  HYPS_CHECK(client.request(protocol::PutRecord{0, key, value}));
  return {};
}

Status patch_record(client::Client& client, const Patch& patch) {
  HYPS_TRY(Records records, fetch_records(client));
  if (records.hub_takes_patches) return put_record(client, "", patch.text());
  HYPS_TRY(const std::string text, patch.applied_to(records.texts[patch.key]));
  return put_record(client, patch.key, text);
}

}  // namespace hyps

#include "common/api/settings/patch.hpp"

#include "common/api/settings/renaming.hpp"

namespace hyps {

Json Patch::between(const Json& before, const Json& after) {
  if (!before.is_object() || !after.is_object()) return after;
  Json changes = Json::object();
  for (const auto& [key, value] : before.items()) {
    if (!after.contains(key)) changes[key] = nullptr;
  }
  for (const auto& [key, value] : after.items()) {
    if (const Json old = before.value(key, Json()); old != value)
      changes[key] = between(old, value);
  }
  return changes;
}

Result<Patch> Patch::parse(const std::string& text) {
  constexpr std::size_t kMaxBytes = 8192;  // This also bounds the recursion.
  const Json json = parse_json_or_discard(text.size() <= kMaxBytes ? text : "");
  if (json.is_object() && json.size() == 1 && json.front().is_object())
    return Patch{json.begin().key(), json.front()};
  return invalid("a record needs a key, and a patch needs one object of at most 8192 bytes");
}

Result<std::string> Patch::applied_to(const std::string& record) const try {
  Json json = parse_json_or_discard(record);
  if (!json.is_object() && !changes.contains("name"))
    return Error{ErrorKind::not_found, key + " has been removed meanwhile"};
  const Json expected = changes.value(kCondition, Json::object());
  for (const auto& [name, value] : expected.items()) {
    if (json.value(name, Json()) != value) return invalid(key + " has been changed meanwhile");
  }
  // A missing key means a full picture only for a webhook that an earlier release has stored.
  if (key.starts_with(kCameraRecords) && json.is_object() && !json.contains("webhook"))
    json.emplace("webhook_picture", "none");
  json.merge_patch(changes);
  json.erase(kCondition);
  json.erase(kRenamedLines);
  if (!key.starts_with(kCameraRecords)) return dump(json);
  // Two valid changes may not fit together.
  const auto camera = json.get<Camera>();
  HYPS_CHECK(check(camera));
  const Json known = full_json(camera);
  for (const auto& item : known.items()) json.erase(item.key());
  json.update(Json(camera));
  return dump(json);
} catch (const Json::exception&) {
  return invalid(key + " would be malformed; remove it, and add it again");
}

}  // namespace hyps

#include "common/api/admin/cameras.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/api/admin/recheck_job.hpp"
#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/video/address.hpp"

namespace hyps {
namespace {

Error no_camera(const std::string& name) {
  return {ErrorKind::not_found, "no camera is called '" + name + "'"};
}

std::string joined(const std::set<std::string>& keys) {
  return printable(fmt::format("{}", fmt::join(keys, ", ")));
}

// Names the settings that were not the defaults before, and are now.
std::string dropped_notice(const Camera& before, const Camera& after, const Renames& renames = {}) {
  std::set<std::string> keys = differences(before, after);
  for (const std::string& key : differences(new_camera(after.name), after)) keys.erase(key);
  keys.erase("motion");  // Its default depends on the model.
  std::erase_if(keys, [&](const std::string& key) {
    const std::string shape = key.substr(key.find('.') + 1);
    return renames.zones.contains(shape) || renames.lines.contains(shape) ||
           renames.masks.contains(shape);
  });
  if (keys.empty()) return "";
  return "This dropped " + joined(keys) + "; `hyps camera set` changes only what you name\n";
}

Result<Camera> camera_among(const Records& records, const std::string& name) {
  return records.cameras.contains(name) ? Result(records.cameras.at(name)) : no_camera(name);
}

// Points refer to a rotation, so the hub must refuse a change of one if the other has changed
// meanwhile.
Result<Patch> guarded_patch(const Records& records, const Camera& camera) {
  HYPS_TRY(Patch patch, patch_for(records.cameras.at(camera.name), camera));
  const Json record = parse_json_or_discard(records.texts.at(patch.key));
  for (const char* key : {"zones", "lines", "masks", "directions"}) {
    if (patch.changes.contains("rotation"))
      patch.changes[Patch::kCondition][key] = record.value(key, Json());
    if (patch.changes.contains(key))
      patch.changes[Patch::kCondition]["rotation"] = record.at("rotation");
  }
  return patch;
}

std::string visits_text(std::size_t count) {
  return fmt::format("{} {}", count, count == 1 ? "visit" : "visits");
}

}  // namespace

Result<Patch> patch_for(const Camera& before, Camera after) {
  after.revision = client::random_name();
  HYPS_CHECK(check(after));
  return Patch{
      kCameraRecords + after.name,
      before.name.empty() ? Json(after) : Patch::between(full_json(before), full_json(after))};
}

Status check_labels(client::Client& client, const std::string& name, const tracking::Rules& rules,
                    const std::set<std::string>& notified) {
  Catalog catalog(client);
  if (!rules.recheck.empty()) {
    const auto labels = labels_for_recheck(catalog, name, rules.recheck);
    if (!labels && labels.error().kind != ErrorKind::disconnected) {
      return labels.error().about("--recheck");
    }
  }
  const auto model = catalog.available(name);
  if (!model) return {};
  HYPS_CHECK(check_accepts_images(**model));
  HYPS_CHECK(tracking::check_only({.only = notified}, (*model)->labels, "--webhook-labels"));
  return tracking::check_only(rules, (*model)->labels);
}

Status CameraAdmin::choose_gateway(Camera& camera) const {
  if (!video::is_local(camera.url) || !camera.gateway.empty()) return {};
  HYPS_TRY(const auto listener, connect({"hyps/gateway/+/beat"}));
  std::set<std::string> ids;
  const Milliseconds start = runtime::now().steady;
  while (runtime::now().steady - start < Milliseconds(ids.empty() ? 5000 : 2500)) {
    const auto message = listener->next_message(Milliseconds(100));
    const auto beat = parse_json_or_discard(message ? message->payload.text() : "");
    if (const std::string id = text_in(beat, "id"); !id.empty()) ids.insert(id);
  }
  if (ids.size() != 1) {
    return invalid(fmt::format(
        "use --on to name the gateway that has this file, device or port; online are [{}]",
        fmt::join(ids, ", ")));
  }
  camera.gateway = *ids.begin();
  return {};
}

Result<Camera> CameraAdmin::find(const std::string& name) const {
  HYPS_TRY(const Records records, fetch_records(client));
  return camera_among(records, name);
}

Result<CameraAdmin::Report> CameraAdmin::add(const std::string& name, const SettingTexts& texts,
                                             bool resets) const {
  HYPS_TRY(const Records records, fetch_records(client));
  const auto before = camera_among(records, name);
  const bool keeps = before && !resets;
  Camera camera = keeps ? *before : new_camera(name);
  HYPS_CHECK(keeps ? change(camera, texts) : fill(camera, texts));
  HYPS_CHECK(check(camera));
  if (before && !texts.contains("certificate")) keep_certificate(*before, camera);
  HYPS_TRY(camera.model, choose_model(client, camera.model));
  HYPS_CHECK(check_labels(client, camera.model, camera, camera.notifications.labels));
  if (!keeps && !texts.contains("motion")) {
    HYPS_TRY(camera.motion, is_detector(client, camera.model));
  }
  HYPS_CHECK(choose_gateway(camera));
  const std::string results = "; its results appear on " + camera_topic(name, "result");
  if (!keeps) {
    HYPS_TRY(const Patch whole, patch_for({}, camera));
    HYPS_CHECK(put_record(client, whole.key, dump(whole.changes)));
    return Report{name + " is added" + results, before ? dropped_notice(*before, camera) : ""};
  }
  HYPS_TRY(const Patch patch, guarded_patch(records, camera));
  HYPS_CHECK(patch_record(client, patch));
  const auto keys = differences(*before, camera);
  return Report{
      name + (keys.empty() ? " is unchanged" : " is changed: " + joined(keys)) + results,
      "It keeps its other settings; `hyps camera add --reset` starts from the defaults\n"};
}

Result<CameraAdmin::Report> CameraAdmin::set(const std::string& name,
                                             const SettingTexts& texts) const {
  HYPS_TRY(const Records records, fetch_records(client));
  HYPS_TRY(const Camera before, camera_among(records, name));
  Camera camera = before;
  HYPS_CHECK(change(camera, texts));
  HYPS_CHECK(check(camera));
  const auto keys = differences(before, camera);
  if (keys.empty()) return Report{name + " is unchanged", "", false};
  if (camera.model != before.model) HYPS_CHECK(client.check_model(camera.model));
  if (camera.model != before.model || camera.only != before.only ||
      camera.recheck != before.recheck || camera.applies_to != before.applies_to ||
      keys.contains("webhook_labels"))
    HYPS_CHECK(check_labels(client, camera.model, camera, camera.notifications.labels));
  if (camera.url != before.url || camera.gateway != before.gateway)
    HYPS_CHECK(choose_gateway(camera));
  HYPS_TRY(const Patch patch, guarded_patch(records, camera));
  HYPS_CHECK(patch_record(client, patch));
  Report report{name + " is changed: " + joined(keys)};
  for (const Setting& row : settings_of(camera)) {
    if (keys.contains(row.key) && !row.prerequisite.empty() &&
        !Json(camera).contains(row.prerequisite))
      report.notes += fmt::format("{} has no effect without --{}\n", row.option, row.prerequisite);
  }
  return report;
}

Result<CameraAdmin::Report> CameraAdmin::edit(const std::string& name, const SettingTexts& texts,
                                              const std::optional<Draft>& draft) const {
  HYPS_TRY(const Records records, fetch_records(client));
  HYPS_TRY(const Camera before, camera_among(records, name));
  if (draft && draft->revision != before.revision)
    return invalid(name + " has been changed meanwhile; try again");
  Camera shapes;
  HYPS_CHECK(fill(shapes, texts));
  const Renames renames = draft ? draft->renames : renames_between(before, shapes);
  HYPS_TRY(const Camera camera, with_shapes(before, shapes, renames));
  HYPS_TRY(Patch patch, guarded_patch(records, camera));
  if (draft) patch.changes[Patch::kCondition]["revision"] = draft->revision;
  if (!renames.lines.empty()) patch.changes[kRenamedLines] = renames.lines;
  HYPS_CHECK(patch_record(client, patch));
  const auto counted = [](const auto& all, const char* noun) {
    return fmt::format("{} {}{}", all.size(), noun, all.size() == 1 ? "" : "s");
  };
  return Report{name + " has " + counted(camera.zones, "zone") + " and " +
                    counted(camera.lines, "line") +
                    (camera.masks.empty() ? "" : ", and " + counted(camera.masks, "mask")),
                dropped_notice(before, camera, renames)};
}

Result<CameraAdmin::Report> CameraAdmin::remove(const std::string& name, bool forgets) const {
  HYPS_TRY(const Records records, fetch_records(client));
  if (!records.texts.contains(kCameraRecords + name)) return no_camera(name);
  HYPS_CHECK(put_record(client, kCameraRecords + name, ""));
  if (!forgets) {
    return Report{name + " is removed",
                  "Its visits, their pictures and its counts stay; `hyps camera forget " + name +
                      " --counts` deletes them\n"};
  }
  const auto forgotten = forget_with_counts(name);
  if (!forgotten && forgotten.error().kind != ErrorKind::not_found)
    return forgotten.error().about(name + " is removed, but its visits and counts stay");
  return Report{name + " is removed, together with its visits and counts"};
}

Result<CameraAdmin::Report> CameraAdmin::forget(const std::string& name,
                                                const std::string& visit) const {
  const std::string target = visit.empty() ? name : name + "/" + visit;
  HYPS_TRY(const auto done,
           reply::command(client, protocol::Query{0, protocol::kDeleteVisits, target}));
  const std::size_t count = done.deleted;
  if (count == 0 && !visit.empty())
    return Error{ErrorKind::not_found, name + " has no visit " + visit};
  if (count == 0) HYPS_CHECK(find(name));
  return Report{
      fmt::format("{} of {} {} deleted", visits_text(count), name, count == 1 ? "is" : "are")};
}

Result<CameraAdmin::Report> CameraAdmin::forget_with_counts(const std::string& name) const {
  HYPS_TRY(const auto done,
           reply::command(client, protocol::Query{0, protocol::kDeleteVisits, name + "/counts"}));
  return Report{
      fmt::format("{} and the counts of {} are deleted", visits_text(done.deleted), name)};
}

}  // namespace hyps

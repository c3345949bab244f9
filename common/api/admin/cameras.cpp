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
std::string dropped_notice(const Camera& before, const Camera& after) {
  std::set<std::string> keys = differences(before, after);
  for (const std::string& key : differences(new_camera(after.name), after)) keys.erase(key);
  keys.erase("motion");  // Its default depends on the model.
  if (keys.empty()) return "";
  return "This dropped " + joined(keys) + "; `hyps camera set` changes only what you name\n";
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
  return records.cameras.contains(name) ? Result(records.cameras.at(name)) : no_camera(name);
}

Result<CameraAdmin::Report> CameraAdmin::add(const std::string& name,
                                             const SettingTexts& texts) const {
  Camera camera = new_camera(name);
  HYPS_CHECK(fill(camera, texts));
  HYPS_CHECK(check(camera));
  HYPS_TRY(const Records records, fetch_records(client));
  if (records.cameras.contains(name) && !texts.contains("certificate"))
    keep_certificate(records.cameras.at(name), camera);
  HYPS_TRY(camera.model, choose_model(client, camera.model));
  HYPS_CHECK(check_labels(client, camera.model, camera, camera.notifications.labels));
  if (!texts.contains("motion")) {
    HYPS_TRY(camera.motion, is_detector(client, camera.model));
  }
  HYPS_CHECK(choose_gateway(camera));
  HYPS_TRY(const Patch whole, patch_for({}, camera));
  HYPS_CHECK(put_record(client, whole.key, dump(whole.changes)));
  return Report{
      name + " is added; its results appear on " + camera_topic(name, "result"),
      records.cameras.contains(name) ? dropped_notice(records.cameras.at(name), camera) : ""};
}

Result<CameraAdmin::Report> CameraAdmin::set(const std::string& name,
                                             const SettingTexts& texts) const {
  HYPS_TRY(const Camera before, find(name));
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
  HYPS_TRY(const Patch patch, patch_for(before, camera));
  HYPS_CHECK(patch_record(client, patch));
  Report report{name + " is changed: " + joined(keys)};
  for (const Setting& row : settings_of(camera)) {
    if (keys.contains(row.key) && !row.prerequisite.empty() &&
        !Json(camera).contains(row.prerequisite))
      report.notes += fmt::format("{} has no effect without --{}\n", row.option, row.prerequisite);
  }
  if (keys.contains("rotate") &&
      !(before.zones.empty() && before.lines.empty() && before.masks.empty()))
    report.notes +=
        "Zones, lines and masks do not turn with the image, so they now cover another part of the "
        "scene; draw them again\n";
  return report;
}

Result<CameraAdmin::Report> CameraAdmin::edit(const std::string& name,
                                              const SettingTexts& texts) const {
  HYPS_TRY(const Camera before, find(name));
  Camera camera = before;
  Camera shaped;
  HYPS_CHECK(fill(shaped, texts));
  std::tie(camera.zones, camera.lines, camera.masks) =
      std::tie(shaped.zones, shaped.lines, shaped.masks);
  tracking::forget_removed_shapes(before, camera);
  HYPS_TRY(const Patch patch, patch_for(before, camera));
  HYPS_CHECK(patch_record(client, patch));
  const auto counted = [](const auto& shapes, const char* noun) {
    return fmt::format("{} {}{}", shapes.size(), noun, shapes.size() == 1 ? "" : "s");
  };
  return Report{name + " has " + counted(camera.zones, "zone") + " and " +
                    counted(camera.lines, "line") +
                    (camera.masks.empty() ? "" : ", and " + counted(camera.masks, "mask")),
                dropped_notice(before, camera)};
}

Result<CameraAdmin::Report> CameraAdmin::remove(const std::string& name) const {
  HYPS_TRY(const Records records, fetch_records(client));
  if (!records.texts.contains(kCameraRecords + name)) return no_camera(name);
  HYPS_CHECK(put_record(client, kCameraRecords + name, ""));
  return Report{name + " is removed"};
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
  return Report{fmt::format("{} {} of {} {} deleted", count, count == 1 ? "visit" : "visits", name,
                            count == 1 ? "is" : "are")};
}

}  // namespace hyps

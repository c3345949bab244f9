#include "common/api/settings/camera.hpp"

#include <filesystem>

#include "common/base/ids.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/tracking/turning.hpp"
#include "common/vision/video/address.hpp"

namespace hyps {
namespace {

constexpr std::size_t kMaxPublicBytes = 2500;  // A camera's state must fit a dashboard packet.

Status set_address(Camera& camera, std::string url) {
  if (const std::size_t scheme = url.find("://"); scheme != std::string::npos) {
    url = lower_case(url.substr(0, scheme)) + url.substr(scheme);
  }
  std::error_code ignored;
  if (url == video::kMqttAddress) {
    if (camera.url != url) camera.confirm = 1;  // A single still may be all that comes.
  } else if (std::filesystem::exists(url, ignored)) {
    url = std::filesystem::absolute(url);
  } else if (!url.empty() && !url.starts_with('/') &&
             url.find_first_of(":@?") == std::string::npos) {  // It holds no password.
    return invalid("there is no file '" + printable(url) +
                   "'; use an absolute path for a file on another machine, or a URL such as "
                   "rtsp://CAMERA/stream");
  }
  HYPS_CHECK(video::check_password(url));
  HYPS_TRY(const video::Kind kind, video::kind_of(url));
  if (url != camera.url) camera.asks_for_mjpeg = kind == video::Kind::device;
  if (video::tls_endpoint(url) != video::tls_endpoint(camera.url)) camera.certificate.clear();
  camera.url = std::move(url);
  return {};
}

// Browsers and openssl print a fingerprint with separators.
Status set_certificate(Camera& camera, const std::string& text) {
  std::string pin = lower_case(text);
  std::erase_if(pin, [](char c) { return c == ':' || c == ' '; });
  if (!text.empty() && !video::is_fingerprint(pin) && pin != video::kTrustedCertificate &&
      pin != video::kAnyCertificate)
    return invalid("'" + printable(text) + "' is not a SHA-256 fingerprint, trusted, any or auto");
  camera.certificate = pin;
  return {};
}

// The next webhook may be another service, which gets no pictures unasked.
Status set_webhook(Camera& camera, const std::string& url) {
  if (url.empty() && !camera.webhook.empty()) camera.notifications.picture = "none";
  camera.webhook = url;
  return {};
}

// The settings, and what else the record has.
SettingTable stored_rows(Camera& c) {
  SettingTable rows = settings_of(c);
  rows.insert(rows.end(), {Setting("name", &c.name, "", Setting::kRequired),
                           Setting("revision", &c.revision, "", Setting::kRequired),
                           Setting("mjpeg", &c.asks_for_mjpeg, ""),
                           Setting("fixed_size", &c.has_fixed_size, "")});
  return rows;
}

Json redacted_json(Camera camera) {
  Json json = camera;
  for (const Setting& row : settings_of(camera)) {
    if (row.is(Setting::kSecret) && json.contains(row.stored))
      json[row.stored] = video::redacted(row.texts()[0]);
  }
  json.erase("mjpeg");
  json.erase("fixed_size");
  json.erase("certificate");
  json.erase("webhook_picture");
  return json;
}

}  // namespace

SettingTable settings_of(Camera& c) {
  using enum Setting::Trait;
  Notifications& n = c.notifications;
  const auto set_name = [&c](const std::string& text) {
    c.display_name = text.empty() ? c.name : text;
    return Status();
  };
  const auto set_size = [&c](const std::string& text) {
    c.has_fixed_size = !text.empty();
    c.max_side = kDefaultFrameSide;
    return c.has_fixed_size ? Setting("size", &c.max_side, "").set(text) : Status();
  };
  const auto has_size = [&c] { return c.has_fixed_size || c.max_side != kDefaultFrameSide; };
  // clang-format off
  return {
      Setting("address", &c.url, "RTSP, MJPEG, snapshot, TCP or UDP URL, V4L2 device or video "
              "file; mqtt takes the images on hyps/MODEL/input/NAME; - reads it from standard input",
              kDashboard | kSecret | kRequired)
          .stored_as("url").parsed_by(std::bind_front(set_address, std::ref(c))),
      Setting("certificate", &c.certificate, "SHA-256 fingerprint of an https or rtsps camera's "
              "certificate, trusted for the system's authorities, or any [the first that it shows]")
          .cleared_by("auto").parsed_by(std::bind_front(set_certificate, std::ref(c))),
      Setting("enabled", &c.is_enabled, "A camera that is off is not read", kDashboard),
      Setting("display_name", &c.display_name, "Name on the dashboard and in Home Assistant",
              kDashboard | kRequired).parsed_by(set_name),
      Setting("model", &c.model, "Model to use [the only one that is deployed]",
              kDashboard | kRequired),
      Setting("gateway", &c.gateway, "Gateway that decodes the video", kDashboard | kRequired)
          .as_option("--on").cleared_by("any"),
      Setting("fps", &c.fps, "Maximum frames per second", kDashboard | kRequired)
          .between(0.01, 60),
      Setting("rotate", &c.rotation, "Clockwise rotation: 0, 90, 180 or 270. Existing zones, lines "
              "and masks turn with the image", kRequired)
          .stored_as("rotation"),
      Setting("size", &c.max_side, "Scale frames down to at most this many pixels per side. auto "
              "is 1280, or up to 4096 for a model with --windows or --then", kRequired)
          .stored_as("max_side").between(32, kMaxFrameSide).cleared_by("auto")
          .parsed_by(set_size).given_if(has_size),
      Setting("only", &c.only, "Report only these labels and groups, such as person,vehicle,animal",
              kDashboard).cleared_by("all"),
      Setting("recheck", &c.recheck, "A larger deployed detector, which confirms, corrects or "
              "rejects each new object", kDashboard).cleared_by("none"),
      Setting("recheck_timeout", &c.recheck_timeout_s, "Seconds that an event waits for a recheck")
          .stored_as("recheck_timeout_s").between(0.1, 600).needs("recheck"),
      Setting("confirm", &c.confirm, "Frames that must show an object before it causes an event or "
              "turns a sensor on").between(1, tracking::kMaxConfirm),
      Setting("motion", &c.motion, "Reuse the latest result while the scene is unchanged [on for a "
              "detector]"),
      Setting("sensitivity", &c.sensitivity, "Of --motion. Raise it for small or distant objects")
          .between(0, 1).needs("motion"),
      Setting("webhook", &c.webhook, "URL that gets each event but leave", kDashboard | kSecret)
          .cleared_by("none").parsed_by(std::bind_front(set_webhook, std::ref(c))),
      Setting("webhook_format", &n.format, "The service behind the webhook; plain suits ntfy",
              kDashboard).one_of(webhook_formats()),
      Setting("webhook_picture", &n.picture, "Picture in each message; a small one has the "
              "object's box", kDashboard).one_of({"full", "small", "none"}).needs("webhook"),
      Setting("webhook_once", &n.once, "Send one message per visit", kDashboard),
      Setting("webhook_labels", &n.labels, "Send messages only for these labels and groups",
              kDashboard).cleared_by("all"),
      Setting("webhook_zones", &n.zones, "Send messages only for these zones and lines",
              kDashboard).cleared_by("all"),
      Setting("webhook_pause", &n.pause_s, "Seconds after a message in which events send none",
              kDashboard).stored_as("webhook_pause_s").between(0, 86'400),
      Setting("webhook_outages", &n.outages, "Also say when the camera fails and returns",
              kDashboard),
      Setting("mute", &n.is_muted, "Silence the webhook; events are still recorded", kDashboard),
      Setting("zones", &c.zones, "Report only objects inside this polygon: NAME=X,Y,X,Y,X,Y, from "
              "0 to 1", kDashboard | kRequired).as_option("--zone"),
      Setting("lines", &c.lines, "Report objects that cross this line: NAME=X,Y,X,Y, from 0 to 1",
              kDashboard).as_option("--line"),
      Setting("masks", &c.masks, "Ignore motion and objects in this polygon, and blank it in "
              "pictures: NAME=X,Y,X,Y,X,Y, from 0 to 1", kDashboard).as_option("--mask"),
      Setting("applies_to", &c.applies_to, "Limit a zone, line or mask to these labels and groups: "
              "drive=vehicle"),
      Setting("min_stay", &c.min_stays, "Seconds in a zone before an object enters it: porch=10"),
      Setting("directions", &c.directions, "Names for crossing a line to the left or up, and to "
              "the right or down: door=in,out", kDashboard),
      Setting("thresholds", &c.thresholds, "Minimum score of a label: person=0.6", kRequired)
          .as_option("--threshold")};
  // clang-format on
}

Camera new_camera(const std::string& name) {
  Camera camera;
  camera.name = camera.display_name = name;
  camera.confirm = tracking::kDefaultConfirm;
  return camera;
}

std::set<std::string> differences(Camera a, Camera b) {
  return differences(settings_of(a), settings_of(b));
}

Status change(Camera& camera, const SettingTexts& texts) {
  const Camera before = camera;
  for (const Setting& row : settings_of(camera)) {
    for (const std::string& text : texts.contains(row.key) ? texts.at(row.key) : Texts()) {
      const Status status = row.set(text);
      if (status) continue;
      const bool is_clear = status.error().message.starts_with("--") || row.is(Setting::kSecret);
      return is_clear ? status : status.error().about(row.option);
    }
    // The rows of the shapes follow, so the points that `texts` names refer to the turned image.
    if (row.key == "rotate")
      tracking::turn(camera, tracking::quarters_between(before.rotation, camera.rotation));
  }
  tracking::forget_removed_shapes(before, camera);
  return tracking::check(camera);
}

Status fill(Camera& camera, const SettingTexts& texts) {
  HYPS_CHECK(change(camera, texts));
  for (const Setting& row : settings_of(camera)) {
    if (!row.holds<tracking::Zones, tracking::Lines>() || !texts.contains(row.key)) continue;
    if (row.texts().size() < texts.at(row.key).size())
      return invalid(row.option + ": use each name once");
  }
  return {};
}

void keep_certificate(const Camera& before, Camera& camera) {
  if (camera.certificate.empty() &&
      video::tls_endpoint(camera.url) == video::tls_endpoint(before.url))
    camera.certificate = before.certificate;
}

Json full_json(Camera camera) {
  Json json;
  for (const Setting& row : stored_rows(camera)) json[row.stored] = row.json();
  return json;
}

void to_json(Json& json, const Camera& camera) {
  static const Json kDefaults = full_json({});
  Camera copy = camera;
  for (const Setting& row : stored_rows(copy)) {
    if (row.is(Setting::kRequired) || row.json() != kDefaults[row.stored] ||
        json.contains(row.prerequisite))
      json[row.stored] = row.json();
  }
}

void from_json(const Json& json, Camera& camera) {
  camera = {};
  if (json.contains("webhook")) camera.notifications.picture = "full";  // Until 0.7.0.
  for (const Setting& row : stored_rows(camera)) {
    if (row.is(Setting::kRequired) || json.contains(row.stored)) row.read(json.at(row.stored));
  }
}

Texts webhook_formats() { return {"plain", "telegram", "discord", "gotify"}; }

Status check_webhook(const std::string& url) {
  if (printable(url) == url && url.find(' ') == std::string::npos &&
      (url.starts_with("http://") || url.starts_with("https://")))
    return {};
  return invalid("--webhook must be an http:// or https:// URL without spaces");
}

Status check(const Camera& camera) {
  if (!is_valid_name(camera.name) || camera.name == "status" || camera.name == "input") {
    return invalid(
        "a camera's name is 1 to 64 of A-Z a-z 0-9 . _ -, and neither status nor input; use "
        "--display-name for other letters");
  }
  HYPS_CHECK(video::kind_of(camera.url));
  if (printable(camera.display_name) != camera.display_name) {
    return invalid("the display name must be printable UTF-8");
  }
  Camera copy = camera;
  for (const Setting& row : settings_of(copy)) HYPS_CHECK(row.check_range());
  if (camera.rotation % 90 != 0 || camera.rotation < 0 || camera.rotation > 270) {
    return invalid("--rotate must be 0, 90, 180 or 270");
  }
  if (!camera.webhook.empty()) HYPS_CHECK(check_webhook(camera.webhook));
  if (camera.url == video::kMqttAddress && camera.rotation != 0)
    return invalid(
        "--rotate cannot turn images that are published over MQTT; rotate them in the camera");
  for (const std::string& name : camera.notifications.zones) {
    const auto is_named = [&](const auto& shape) { return lower_case(shape.first) == name; };
    if (std::ranges::none_of(camera.zones, is_named) &&
        std::ranges::none_of(camera.lines, is_named))
      return invalid("--webhook-zones names '" + name +
                     "', which is not a zone or line; change that option");
  }
  HYPS_CHECK(tracking::check(camera));
  if (dump(redacted_json(camera)).size() <= kMaxPublicBytes) return {};
  return invalid("the camera's definition is too long; use fewer points, digits or thresholds");
}

int large_frame_side(const Camera& camera, std::size_t cameras, std::int64_t max_image_bytes) {
  // Another size could change a device's field of view, and with it the meaning of the zones.
  if (camera.has_fixed_size || camera.max_side != kDefaultFrameSide || camera.asks_for_mjpeg) {
    return camera.max_side;
  }
  // Three 4K frames have as many pixels as twelve in 1080p.
  const double for_memory = cameras <= 3 ? kMaxFrameSide : cameras <= 12 ? 1920 : 0;
  // A video's JPEG has well under one byte per pixel.
  const double for_hub = std::sqrt(static_cast<double>(std::max<std::int64_t>(max_image_bytes, 0)));
  return std::max(static_cast<int>(std::min(for_memory, for_hub)), camera.max_side);
}

Json public_json(const Camera& camera) {
  Json json = redacted_json(camera);
  json.update({{"motion", camera.motion},
               {"confirm", camera.confirm},
               {"webhook_picture", camera.notifications.picture}});
  return json;
}

std::string camera_topic(const std::string& camera, const char* what) {
  return "hyps/camera/" + camera + "/" + what;
}

}  // namespace hyps

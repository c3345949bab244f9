// Each describe() lists a type's keys once, for both a JsonReader and a JsonWriter.
#include "common/vision/types/codec.hpp"

#include "common/base/json.hpp"
#include "common/vision/types/archives.hpp"

namespace hyps {
namespace codec {

using Kind = ImageResult::Kind;

CameraEvent::Kind kind_named(const std::string& name) {
  using enum CameraEvent::Kind;
  for (const auto kind : {enter, leave, cross, update, reject}) {
    if (name == name_of(kind)) return kind;
  }
  return unknown;
}

void describe(auto& io, ImageSize& size) {
  io("width", size.width)("height", size.height).keep(size.other);
}

void describe(auto& io, Mask& mask) {
  io("box", mask.box)("width", mask.width)("height", mask.height)("runs", mask.runs);
  io.keep(mask.other);
}

void describe(auto& io, WindowCounts& windows) {
  io("grid", windows.grid)("count", windows.count)("skipped", WholePixels{windows.skipped});
  io.keep(windows.other);
}

void describe(auto& io, CropCounts& crops) {
  io("count", crops.count)("limit", crops.limit)("omitted", crops.omitted).keep(crops.other);
}

void describe(auto& io, FrameTimes& times) {
  io("time_s", times.time_s)("captured_unix_ms", times.captured_unix_ms);
}

// Workers of all releases write the keys in this order, so that their results have equal digests.
void describe(auto& io, Detection& found) {
  if (io.kind == Kind::classes) io("id", found.id)("label", found.label);
  if (io.kind != Kind::classes) io("label", found.label)("id", found.id);
  io(io.kind == Kind::segments ? "area" : "score", found.score);
  if (io.kind == Kind::classes) io("probability", found.probability);
  if (io.kind == Kind::boxes) io.require({"box"})("box", found.box);
  io("keypoints", found.keypoints, !found.keypoints.empty())("mask", found.mask);
  if (io.has("centre", found.oriented.has_value())) {
    OrientedBox& box = found.oriented ? *found.oriented : found.oriented.emplace();
    io("centre", box.centre)("size", box.size)("radians", box.radians);
  }
  io("then", found.then, !found.then.empty())("track", found.track, found.track != 0);
  io("track_label", found.track_label)("zones", found.zones, !found.zones.empty());
  io("reused", found.reused, found.reused).keep(found.other);
}

void describe(auto& io, ImageResult& result) {
  const auto is = [&](Kind kind, const char* key) {
    if (!io.has(key, result.is(kind))) return false;
    if (!result.is(kind)) result.kind = kind;
    io.kind = kind;
    return true;
  };
  io("outputs", JsonTexts{result.outputs}, result.outputs.has_value())("picture", result.picture);
  if (is(Kind::boxes, "detections")) {
    io.limit("detections", kMaxDetections)("detections", result.detections);
  } else if (is(Kind::segments, "segments")) {
    io("segments", result.detections);
  } else if (is(Kind::classes, "top")) {
    io("top", result.detections);
  } else if (is(Kind::embedding, "embedding")) {
    io("embedding", result.embedding);
  } else if (is(Kind::text, "text")) {
    io("text", result.text)("score", result.text_score);
  }
  io("windows", result.windows);
  io.limit("known", kMaxDetections)("known", WholePixels{result.known}, !result.known.empty());
  io("crops", result.crops, !result.crops.empty());
  io("job", result.job)("model", result.model)("latency_ms", result.latency_ms);
  describe(io, result.times);
  bool is_omitted = result.summary.has_value();
  io("reused", result.reused, result.reused)("omitted", is_omitted, is_omitted);
  io("summary", result.summary)("possibly_cut", result.possibly_cut, result.possibly_cut);
  io.keep(result.other);
}

void describe(auto& io, Sighting& sighting) {
  io("score", sighting.score)("box", sighting.box);
  if (sighting.box) io.require({"picture"})("picture", sighting.picture);
  describe(io, sighting.times);
}

void describe(auto& io, Recheck& recheck) {
  using enum Recheck::Verdict;
  std::string name = name_of(recheck.verdict);
  io("model", recheck.model)("verdict", name)("score", recheck.score);
  for (const auto verdict : {confirmed, corrected, rejected}) {
    if (verdict != recheck.verdict && name == name_of(verdict)) recheck.verdict = verdict;
  }
  io("detected", recheck.detected, !recheck.detected.empty());
  io("reason", recheck.reason, !recheck.reason.empty());
}

void describe(auto& io, CameraEvent& event) {
  std::string kind = name_of(event.kind);
  io.require({"event", "id", "track", "label"})("event", kind)("id", event.id);
  if (kind != name_of(event.kind)) event.kind = kind_named(kind);
  io("camera", event.camera, !event.camera.empty())("video", event.video, !event.video.empty());
  io("track", event.track)("label", event.label);
  describe(io, event.sighting);
  io("zone", event.zone)("line", event.line, !event.line.empty());
  io("direction", event.direction, !event.line.empty())("then", event.then, !event.then.empty());
  io("has_picture", event.has_picture, event.has_picture)("recheck", event.recheck);
  io("path", event.path, !event.path.empty());
}

void describe(auto& io, SceneSnapshot::Object& object) {
  io.require({"track", "label", "stationary", "zones"})("track", object.track);
  io("label", object.label)("stationary", object.is_stationary)("zones", object.zones);
  describe(io, object.latest);
  io("recheck", object.recheck);
}

void describe(auto& io, SceneSnapshot& snapshot) {
  io.require({"view", "next_track", "objects"})("view", snapshot.view);
  io("next_track", snapshot.next_track)("objects", snapshot.objects);
  io("held", snapshot.held, !snapshot.held.empty());
  io("crossings", snapshot.crossings, !snapshot.crossings.empty());
}

}  // namespace codec

Result<ImageResult> parse_result(std::string_view text) {
  return read_result(parse_json_or_discard(text));
}
Result<ImageResult> read_result(const nlohmann::json& json) {
  return codec::read<ImageResult>(json, "result");
}
Result<CameraEvents> read_events(const nlohmann::json& list) {
  return codec::read<CameraEvents>(list, "list of events");
}
Result<SceneSnapshot> parse_snapshot(std::string_view text) {
  return codec::read<SceneSnapshot>(parse_json_or_discard(text), "snapshot");
}

std::string to_json_text(const ImageResult& result) { return codec::write(result); }
std::string to_json_text(const SecondResults& results) { return codec::write(results); }
std::string to_json_text(const SceneSnapshot& snapshot) { return codec::write(snapshot); }

std::string to_json_text(CameraEvent event, std::size_t max_bytes) {
  constexpr std::size_t kMaxSummaryBytes = 100;
  std::string text = codec::write(event);
  if (text.size() <= max_bytes) return text;
  std::multimap<std::size_t, ImageResult*, std::greater<>> by_size;
  SecondResults& then = event.then;
  for (auto& named : then) by_size.emplace(codec::write(named.second).size(), &named.second);
  for (const auto& [size, result] : by_size) {
    if (text.size() <= max_bytes) break;
    const std::string summary = summary_of(*result).substr(0, kMaxSummaryBytes);
    *result = {};
    result->summary = summary;
    text = codec::write(event);
  }
  return text;
}

}  // namespace hyps

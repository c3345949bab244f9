#include "services/hub/api/camera_events.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <ranges>

#include "common/answer/labels.hpp"
#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/home_assistant/messages.hpp"
#include "common/protocol/file_parts.hpp"
#include "services/hub/api/pictures.hpp"
#include "services/hub/storage/json_text.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxStoredEvents = 10'000;
// The rest of 200 MB is for the log, and for deleted values that the store has yet to compact.
constexpr std::int64_t kMaxStoredPictureBytes = 90'000'000;
constexpr std::size_t kMaxEventBytes = 4096;
constexpr std::size_t kMaxEventPictureBytes = 256U << 10U;
constexpr std::size_t kMaxSceneBytes = 256U << 10U;

// A label may list several names, as in "tabby, tabby cat".
bool has_label(const std::string& label, const std::string& wanted) {
  return (", " + label + ",").find(", " + wanted + ",") != std::string::npos;
}

// The labels file of each camera's model. It has no name if the model's classes are only numbered.
std::vector<protocol::FileRef> label_files(const State& s, const ClientRecords& records) {
  std::vector<protocol::FileRef> files;
  for (const auto& [key, text] : records.all()) {
    if (!ClientRecords::camera_in(key)) continue;
    const nlohmann::json camera = parse_json_or_discard(text);
    if (!camera.contains("model") || !camera["model"].is_string()) continue;
    const auto* model = s.models.find(ModelName(camera["model"].get<std::string>()));
    if (model == nullptr) continue;
    const auto found = std::ranges::find(model->files, "labels.txt", &protocol::FileRef::name);
    const auto file = found == model->files.end() ? protocol::FileRef() : *found;
    if (std::ranges::count(files, file) == 0) files.push_back(file);
  }
  return files;
}

// Reads the files until one has the label. One that is too large or unreadable may have it.
void find_label(Io& io, std::vector<protocol::FileRef> files, const std::string& label,
                const std::function<void(bool)>& done) {
  if (files.empty()) return done(false);
  const protocol::FileRef file = files.back();
  files.pop_back();
  if (file.bytes > protocol::kPartBytes) return done(true);
  const auto search = [&io, files, label, done](const Result<Blob>& text) {
    if (!text) return done(true);
    const auto labels = answer::parse_labels(std::string(text->text()));
    if (home_assistant::missing_labels(label, labels).empty()) return done(true);
    find_label(io, files, label, done);
  };
  if (file.bytes == 0) return search(Blob());
  io.read(file_part_key(file.digest, 0), search);
}

}  // namespace

std::optional<CameraEvents::Entry> CameraEvents::parse_entry(std::string record) {
  try {
    const nlohmann::json json = parse_json(record);
    return Entry{json.at("sequence"),
                 json.at("id"),
                 json.at("camera"),
                 lower_case(json.at("label").get<std::string>()),
                 json.at("captured_unix_ms"),
                 json.value("picture_bytes", std::int64_t{0}),
                 std::move(record)};
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

void CameraEvents::restore(const std::map<std::string, std::string>& records,
                           const std::set<std::string>& pictures) {
  std::set<std::string> orphans = pictures;
  std::vector<std::string> unreadable;
  for (const auto& [name, record] : records) {
    auto entry = parse_entry(record);
    if (!entry || camera_event_key(entry->sequence) != kCameraEvents + name) {
      io_.log(Log::Level::error, "record.damaged", {{"record", kCameraEvents + name}});
      unreadable.push_back(kCameraEvents + name);
      continue;
    }
    if (orphans.erase(event_picture_key(entry->sequence)) == 0) entry->picture_bytes = 0;
    last_sequence_ = entry->sequence;
    add(std::move(*entry));
  }
  unreadable.insert(unreadable.end(), orphans.begin(), orphans.end());
  if (!unreadable.empty()) io_.erase(std::move(unreadable));
  trim();
}

void CameraEvents::put(const Peer& peer, const protocol::PutEvents& put, bool is_defined) {
  store::Batch batch;
  std::vector<Entry> added;
  std::set<std::string> added_ids;
  for (const auto& [text, jpeg] : put.events) {
    auto json = parse_json_or_discard(text.size() <= kMaxEventBytes ? text : "");
    const bool keeps_picture = s_.config.store_event_pictures && !jpeg.empty() &&
                               jpeg.size() <= kMaxEventPictureBytes &&
                               s_.disk.has_room(static_cast<std::int64_t>(jpeg.size()));
    if (json.is_object()) {
      json["sequence"] = last_sequence_ + added.size() + 1;
      json["picture_bytes"] = keeps_picture ? jpeg.size() : 0;
    }
    auto entry = parse_entry(json.is_object() ? dump(json) : "");
    if (!entry) {
      return io_.refuse(peer, put.request,
                        invalid("a camera event is malformed; check the gateway's version"));
    }
    if (ids_.contains(entry->id) || !added_ids.insert(entry->id).second) continue;
    batch.puts.emplace_back(camera_event_key(entry->sequence), Blob::of(entry->record));
    if (keeps_picture) batch.puts.emplace_back(event_picture_key(entry->sequence), jpeg);
    added.push_back(std::move(*entry));
  }
  last_sequence_ += added.size();
  if (is_defined && put.scene.size() <= kMaxSceneBytes) {
    batch.puts.emplace_back(kScenes + put.camera, Blob::of(put.scene));
  }
  io_.persist(std::move(batch),
              [this, peer, request = put.request, added = std::move(added)](const Status& status) {
                if (!status) return io_.refuse(peer, request, status.error());
                for (const Entry& entry : added) add(entry);
                trim();
                io_.confirm(peer, request, "{}");
              });
}

void CameraEvents::forget_scene(const std::string& camera) { io_.erase({kScenes + camera}); }

void CameraEvents::add(Entry entry) {
  ids_.insert(entry.id);
  picture_bytes_ += entry.picture_bytes;
  entries_.push_back(std::move(entry));
}

// If this deletion is lost, the next start repeats it.
void CameraEvents::trim() {
  std::vector<std::string> keys;
  const auto drop_picture = [&](Entry& entry) {
    if (entry.picture_bytes > 0) keys.push_back(event_picture_key(entry.sequence));
    picture_bytes_ -= std::exchange(entry.picture_bytes, 0);
  };
  for (; entries_.size() > kMaxStoredEvents; entries_.pop_front()) {
    drop_picture(entries_.front());
    keys.push_back(camera_event_key(entries_.front().sequence));
    ids_.erase(entries_.front().id);
  }
  for (auto at = entries_.begin(); picture_bytes_ > kMaxStoredPictureBytes; ++at) drop_picture(*at);
  if (!keys.empty()) io_.erase(std::move(keys));
}

void CameraEvents::list(const Question& question, const ClientRecords& records,
                        const Replier& reply) const {
  if (!question.name.empty() && !records.cameras().contains(question.name) &&
      std::ranges::find(entries_, question.name, &Entry::camera) == entries_.end()) {
    return reply(
        Error{ErrorKind::not_found, "no camera is called '" + printable(question.name) + "'"});
  }
  const std::string label = lower_case(question.label);
  const auto is_labelled = [&](const Entry& entry) { return has_label(entry.label, label); };
  if (label.empty() || std::ranges::any_of(entries_, is_labelled)) return reply(page(question));
  find_label(io_, label_files(s_, records), label, [this, question, reply](bool is_known) {
    if (is_known) return reply(page(question));
    reply(Error{ErrorKind::not_found,
                "no camera's model has the label '" + printable(question.label) + "'"});
  });
}

std::string CameraEvents::page(const Question& question) const {
  const std::string label = lower_case(question.label);
  const auto is_wanted = [&](const Entry& entry) {
    return entry.sequence < question.before &&
           std::cmp_greater_equal(entry.captured_unix_ms, question.since_unix_ms) &&
           std::cmp_less(entry.captured_unix_ms, question.until_unix_ms) &&
           (question.name.empty() || entry.camera == question.name) &&
           (label.empty() || has_label(entry.label, label));
  };
  nlohmann::json events = nlohmann::json::array();
  bool has_more = false;
  for (auto at = entries_.rbegin(); at != entries_.rend() && !has_more; ++at) {
    if (!is_wanted(*at)) continue;
    has_more = events.size() == question.most;
    if (has_more) continue;
    nlohmann::json& event = events.emplace_back(parse_json(at->record));
    event.erase("picture_bytes");
    event["has_picture"] = at->picture_bytes > 0 && s_.config.store_event_pictures;
  }
  return dump({{"events", events}, {"more", has_more}});
}

void CameraEvents::read_picture(const std::string& id, const Replier& reply) const {
  if (!s_.config.store_event_pictures) {
    return reply(Error{ErrorKind::unsupported,
                       "events have no pictures; set store_event_pictures on the hub"});
  }
  const auto found = std::ranges::find(entries_, id, &Entry::id);
  if (found == entries_.end() || found->picture_bytes == 0) {
    return reply(Error{ErrorKind::not_found, "no picture of the event '" + id + "' is stored"});
  }
  io_.read(event_picture_key(found->sequence), [reply](const Result<Blob>& jpeg) {
    if (!jpeg) return reply(jpeg.error());
    reply(dump({{"jpeg", to_base64(jpeg->text())}}));
  });
}

void CameraEvents::read_scene(const std::string& camera, const Replier& reply) const {
  io_.read(kScenes + camera, [reply](const Result<Blob>& scene) {
    if (!scene && scene.error().kind == ErrorKind::io) return reply(scene.error());
    reply(dump({{"scene", scene ? scene->text() : ""}}));
  });
}

}  // namespace hyps::hub

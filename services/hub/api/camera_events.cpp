#include "services/hub/api/camera_events.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/encoding.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/cluster/protocol/file_parts.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/home_assistant/messages.hpp"
#include "common/vision/types/codec.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxEventBytes = 4096;
constexpr std::size_t kMaxSceneBytes = 256U << 10U;

// A request for several cameras has one line for each in `camera` and in `scene`.
store::Batch scenes_in(const protocol::PutEvents& put, const std::set<std::string>& defined) {
  const auto cameras = split(put.camera, '\n');
  const auto scenes = cameras.size() > 1 ? split(put.scene, '\n') : std::vector{put.scene};
  store::Batch batch;
  for (std::size_t i = 0; i < cameras.size() && cameras.size() == scenes.size(); ++i) {
    if (!defined.contains(cameras[i]) || scenes[i].size() > kMaxSceneBytes) continue;
    batch.puts.emplace_back(kScenes + cameras[i], Blob::of(scenes[i]));
  }
  return batch;
}

CrossingCounts::Crossing crossing_in(const nlohmann::json& event) {
  return {text_in(event, "camera"), text_in(event, "line"), text_in(event, "label"),
          text_in(event, "direction")};
}

// The labels file of each camera's model. It has no name if the model's classes are only numbered.
std::vector<protocol::FileRef> label_files(const State& s, const ClientRecords& records) {
  std::vector<protocol::FileRef> files;
  for (const auto& [key, text] : records.all()) {
    if (!ClientRecords::camera_in(key)) continue;
    const auto* model = s.models.find(ModelName(text_in(parse_json_or_discard(text), "model")));
    if (model == nullptr) continue;
    const auto found = std::ranges::find(model->files, "labels.txt", &protocol::FileRef::name);
    const auto file = found == model->files.end() ? protocol::FileRef() : *found;
    if (std::ranges::count(files, file) == 0) files.push_back(file);
  }
  return files;
}

// Passes on the labels that none of the files has. One that is too large or unreadable may have
// all.
void find_labels(Io& io, std::vector<protocol::FileRef> files, const std::set<std::string>& labels,
                 const std::function<void(const std::set<std::string>&)>& done) {
  if (files.empty() || labels.empty()) return done(labels);
  const protocol::FileRef file = files.back();
  files.pop_back();
  if (file.bytes > protocol::kPartBytes) return done({});
  const auto search = [&io, files, labels, done](const Result<Blob>& text) {
    if (!text) return done({});
    const auto known = answer::parse_labels(std::string(text->text()));
    const auto left =
        home_assistant::missing_labels(fmt::format("{}", fmt::join(labels, ",")), known);
    find_labels(io, files, {left.begin(), left.end()}, done);
  };
  if (file.bytes == 0) return search(Blob());
  io.read(file_part_key(file.digest, 0), search);
}

}  // namespace

void CameraEvents::restore(std::map<std::string, std::string> records,
                           std::set<std::string> pictures,
                           const std::map<std::string, std::string>& counts) {
  counts_.restore(counts);
  last_sequence_ = counts_.stored_through();
  unparsed_ = std::move(records);
  unclaimed_pictures_ = std::move(pictures);
}

void CameraEvents::tick() {
  constexpr std::size_t kRecordsPerTick = 250;
  parse_restored(kRecordsPerTick);
  if (s_.config.keep_events_hours == 0 || !unparsed_.empty() || s_.now.steady < next_expiry_)
    return;
  next_expiry_ = s_.now.steady + std::chrono::minutes(10);
  const std::int64_t oldest = s_.now.unix_ms - s_.config.keep_events_hours * 3'600'000;
  erase_if([&](const auto& entry) { return entry.captured_unix_ms < oldest; }, [](const auto&) {});
}

std::uint64_t CameraEvents::counted_through() const {
  return std::max(counted_sequence_, counts_.stored_through());
}

// The events are the log of the counts, so a batch that changes events also writes those.
void CameraEvents::persist_with_counts(store::Batch batch, Io::OnStatus then) {
  const std::uint64_t counted = counted_through();
  store::Batch counts = counts_.begin_early_write(counted);
  std::ranges::move(counts.puts, std::back_inserter(batch.puts));
  std::ranges::move(counts.deletes, std::back_inserter(batch.deletes));
  io_.persist(std::move(batch), [this, counted, then = std::move(then)](const Status& status) {
    counts_.end_write(counted, status.ok());
    then(status);
  });
}

void CameraEvents::erase_if(const std::function<bool(const EventIndex::Entry&)>& matches,
                            const Replier& reply, bool have_counts_changed) {
  std::set<std::uint64_t> sequences;
  std::set<std::uint64_t> visits;
  for (const EventIndex::Entry& entry : index_.entries()) {
    if (!matches(entry)) continue;
    sequences.insert(entry.sequence);
    if (!entry.is_outage) visits.insert(entry.visit);
  }
  const std::string text = dump({{"deleted", visits.size()}});
  if (sequences.empty() && !have_counts_changed) return reply(text);
  erasing_.insert(sequences.begin(), sequences.end());
  store::Batch batch;
  for (const std::uint64_t sequence : sequences)
    batch.deletes.insert(batch.deletes.end(),
                         {camera_event_key(sequence), event_picture_key(sequence)});
  persist_with_counts(std::move(batch), [this, sequences, text, reply](const Status& status) {
    for (const std::uint64_t sequence : sequences) erasing_.erase(sequence);
    if (!status) return reply(status.error());
    index_.erase(sequences);
    reply(text);
  });
}

void CameraEvents::delete_visits(const Peer& peer, const protocol::Query& query,
                                 const std::set<std::string>& defined) {
  parse_restored();
  const auto reply = [this, peer, request = query.request](const Result<std::string>& text) {
    text ? io_.confirm(peer, request, *text) : io_.refuse(peer, request, text.error());
  };
  const std::string camera = query.name.substr(0, query.name.find('/'));
  const bool with_counts = query.name == camera + "/counts";
  if (query.name != camera && !with_counts) {
    std::uint64_t visit = 0;
    for (const EventIndex::Entry& entry : index_.entries()) {
      if (fmt::format("{}/{}", entry.camera, entry.sequence) == query.name) visit = entry.visit;
    }
    return erase_if([&](const auto& entry) { return entry.visit == visit; }, reply);
  }
  const auto without_camera = [&](CrossingCounts::Crossing crossing) {
    return crossing.camera == camera ? std::nullopt : std::optional(std::move(crossing));
  };
  const bool had_counts = with_counts && counts_.rewrite(counted_through(), without_camera);
  if (!defined.contains(camera)) {
    forgotten_.insert(camera);
    if (with_counts && !had_counts && !index_.has_camera(camera)) {
      return reply(Error{ErrorKind::not_found, "no camera is called '" + printable(camera) + "'"});
    }
  }
  erase_if([&](const auto& entry) { return entry.camera == camera; }, reply, had_counts);
}

void CameraEvents::rename_crossings(
    const std::function<CrossingCounts::Crossing(CrossingCounts::Crossing)>& renamed) {
  parse_restored();
  if (!counts_.rewrite(counted_through(), renamed)) return;
  store::Batch batch;
  for (const EventIndex::Entry& entry : index_.entries()) {
    if (entry.kind != CameraEvent::Kind::cross || erasing_.contains(entry.sequence)) continue;
    nlohmann::json event = parse_json(entry.record);
    const CrossingCounts::Crossing crossing = renamed(crossing_in(event));
    if (crossing == crossing_in(event)) continue;
    event.update({{"line", crossing.line}, {"direction", crossing.direction}});
    index_.replace_record(entry.sequence, dump(event));
    batch.puts.emplace_back(camera_event_key(entry.sequence), Blob::of(entry.record));
  }
  persist_with_counts(std::move(batch), [](const Status&) {});
}

// If a deletion is lost, here or after a put, the next start repeats it.
void CameraEvents::parse_restored(std::size_t count) const {
  std::vector<std::string> surplus;
  for (; count > 0 && !unparsed_.empty(); --count) {
    const auto record = unparsed_.extract(unparsed_.begin());
    const std::string key = kCameraEvents + record.key();
    auto entry = EventIndex::parse(std::move(record.mapped()));
    if (!entry || camera_event_key(entry->sequence) != key) {
      io_.log(Log::Level::error, "record.damaged", {{"record", key}});
      surplus.push_back(key);
      continue;
    }
    if (unclaimed_pictures_.erase(event_picture_key(entry->sequence)) == 0)
      entry->picture_bytes = 0;
    last_sequence_ = std::max(last_sequence_, entry->sequence);
    add(std::move(*entry));
  }
  std::ranges::move(index_.trim(), std::back_inserter(surplus));
  if (unparsed_.empty()) {
    std::ranges::copy(std::exchange(unclaimed_pictures_, {}), std::back_inserter(surplus));
  }
  if (!surplus.empty()) io_.erase(std::move(surplus));
}

void CameraEvents::add(EventIndex::Entry entry) const {
  if (entry.kind == CameraEvent::Kind::cross && entry.sequence > counts_.stored_through()) {
    counts_.add(entry.sequence, crossing_in(parse_json(entry.record)), entry.captured_unix_ms);
  }
  counted_sequence_ = entry.sequence;
  index_.add(std::move(entry));
}

void CameraEvents::store_counts() const {
  auto batch = counts_.begin_write(counted_sequence_);
  if (!batch) return;
  io_.persist(std::move(*batch), [this, sequence = counted_sequence_](const Status& status) {
    counts_.end_write(sequence, status.ok());
  });
}

std::string CameraEvents::counts(const Question& question) const {
  parse_restored();
  return counts_.page(question.since_unix_ms, question.until_unix_ms);
}

void CameraEvents::put(const Peer& peer, const protocol::PutEvents& put,
                       const std::set<std::string>& defined) {
  parse_restored();
  std::erase_if(forgotten_, [&](const std::string& camera) { return defined.contains(camera); });
  store::Batch batch = scenes_in(put, defined);
  std::vector<EventIndex::Entry> added;
  std::set<std::string> added_ids;
  for (const auto& [text, jpeg] : put.events) {
    auto json = parse_json_or_discard(text.size() <= kMaxEventBytes ? text : "");
    const bool keeps_picture = s_.config.store_event_pictures && !jpeg.empty() &&
                               jpeg.size() <= EventIndex::kMaxPictureBytes &&
                               s_.disk.has_room(static_cast<std::int64_t>(jpeg.size()));
    if (json.is_object()) {
      json["sequence"] = last_sequence_ + added.size() + 1;
      json["picture_bytes"] = keeps_picture ? jpeg.size() : 0;
    }
    auto entry = EventIndex::parse(json.is_object() ? dump(json) : "");
    if (!entry) {
      return io_.refuse(peer, put.request,
                        invalid("a camera event is malformed; check the gateway's version"));
    }
    if (forgotten_.contains(entry->camera)) continue;
    if (index_.contains(entry->id) || !added_ids.insert(entry->id).second) continue;
    batch.puts.emplace_back(camera_event_key(entry->sequence), Blob::of(entry->record));
    if (keeps_picture) batch.puts.emplace_back(event_picture_key(entry->sequence), jpeg);
    added.push_back(std::move(*entry));
  }
  last_sequence_ += added.size();
  io_.persist(std::move(batch), [this, peer, request = put.request,
                                 added = std::move(added)](const Status& status) {
    if (!status) return io_.refuse(peer, request, status.error());
    for (const auto& entry : added) {
      if (!index_.contains(entry.id)) {
        add(entry);
      } else {  // The gateway repeated its request during this write.
        io_.erase({camera_event_key(entry.sequence), event_picture_key(entry.sequence)});
      }
    }
    store_counts();
    if (auto surplus = index_.trim(); !surplus.empty()) io_.erase(std::move(surplus));
    io_.confirm(peer, request, "{}");
  });
}

void CameraEvents::forget_scene(const std::string& camera) {
  io_.erase({kScenes + camera});
  forgotten_.erase(camera);
  parse_restored();
  settle([&](const auto& entry) { return entry.camera == camera; });
  index_.take_lost(camera);
}

// Nothing waits for this write, because losing it only repeats a notification.
void CameraEvents::settle(const std::function<bool(const EventIndex::Entry&)>& matches) {
  store::Batch batch;
  for (const EventIndex::Entry* entry : index_.settle(matches)) {
    if (erasing_.contains(entry->sequence)) continue;
    batch.puts.emplace_back(camera_event_key(entry->sequence), Blob::of(entry->record));
  }
  if (!batch.puts.empty()) io_.persist(std::move(batch));
}

std::string CameraEvents::next_notification(const std::string& name) {
  parse_restored();
  const std::string camera = name.substr(0, name.find('/'));
  if (camera != name) {
    const std::string id = name.substr(camera.size() + 1);
    settle([&](const auto& entry) { return entry.camera == camera && entry.id == id; });
  }
  const auto [oldest, waiting] = index_.backlog(camera);
  return dump({{"event", oldest != nullptr ? oldest->record : ""},
               {"waiting", waiting},
               {"lost", index_.take_lost(camera)}});
}

void CameraEvents::list(const Question& question, const ClientRecords& records,
                        const Replier& reply) const {
  parse_restored();
  if (!question.name.empty() && !records.cameras().contains(question.name) &&
      !index_.has_camera(question.name)) {
    return reply(
        Error{ErrorKind::not_found, "no camera is called '" + printable(question.name) + "'"});
  }
  const auto answer = [this, question, reply](const std::set<std::string>& unknown) {
    const bool shows_pictures = s_.config.store_event_pictures;
    if (!unknown.empty()) {
      return reply(Error{ErrorKind::not_found,
                         "no camera's model has the label '" + printable(*unknown.begin()) + "'"});
    }
    reply(question.what == "visits" ? index_.visits(question, shows_pictures)
                                    : index_.page(question, shows_pictures));
  };
  std::set<std::string> labels = names_in(question.label);
  std::erase_if(labels, [known = index_.label_names()](const std::string& label) {
    return known.contains(lower_case(label));
  });
  if (labels.empty()) return answer({});
  find_labels(io_, label_files(s_, records), labels, answer);
}

void CameraEvents::read_picture(const std::string& id, const Replier& reply) const {
  if (!s_.config.store_event_pictures) {
    return reply(Error{ErrorKind::unsupported,
                       "events have no pictures; set store_event_pictures on the hub"});
  }
  parse_restored();
  const EventIndex::Entry* found = index_.find(id);
  if (found == nullptr || found->picture_bytes == 0) {
    return reply(Error{ErrorKind::not_found, "no picture of the event '" + id + "' is stored"});
  }
  io_.read(event_picture_key(found->sequence), [reply](const Result<Blob>& jpeg) {
    if (!jpeg) return reply(jpeg.error());
    reply(dump({{"jpeg", to_base64(jpeg->text())}}));
  });
}

void CameraEvents::read_scene(const std::string& camera, const Replier& reply) const {
  parse_restored();
  // A camera that was removed and added again must not repeat the numbers of its stored visits.
  const TrackId highest = index_.highest_track(camera);
  const std::string empty =
      highest == 0 ? "" : to_json_text(SceneSnapshot{.next_track = highest + 1});
  io_.read(kScenes + camera, [reply, empty](const Result<Blob>& scene) {
    if (!scene && scene.error().kind == ErrorKind::io) return reply(scene.error());
    reply(dump({{"scene", scene ? scene->text() : empty}}));
  });
}

}  // namespace hyps::hub

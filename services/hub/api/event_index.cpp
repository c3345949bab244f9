#include "services/hub/api/event_index.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/groups.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxStoredEvents = 10'000;
// The rest of 200 MB is for the log, and for deleted values that the store has yet to compact.
constexpr std::int64_t kMaxStoredPictureBytes = 90'000'000;

// After a longer absence, a track's number may have been given to another object.
constexpr std::int64_t kMaxAbsenceMs = 600'000;
constexpr std::size_t kMaxListedEvents = 20;  // Of each visit, unless it is asked for alone.

CameraEvent::Kind kind_in(const nlohmann::json& json) {
  using enum CameraEvent::Kind;
  const nlohmann::json name = json.value("event", nlohmann::json());
  for (const auto kind : {enter, leave, cross, update, reject}) {
    if (name == name_of(kind)) return kind;
  }
  return unknown;
}

auto matcher_of(const Question& question, const std::map<std::string, int>& stored_labels) {
  const auto names = names_in(lower_case(question.label));
  std::set<std::string> labels;
  for (const auto& [label, count] : stored_labels) {
    if (names.empty() || is_chosen_by(names, label)) labels.insert(label);
  }
  return [&question, labels = std::move(labels)](const EventIndex::Entry& entry) {
    return !entry.is_outage &&
           (entry.kind == CameraEvent::Kind::reject) == (question.state == "rejected") &&
           std::cmp_greater_equal(entry.captured_unix_ms, question.since_unix_ms) &&
           std::cmp_less(entry.captured_unix_ms, question.until_unix_ms) &&
           (question.name.empty() || entry.camera == question.name) && labels.contains(entry.label);
  };
}

std::string public_text(const EventIndex::Entry& entry, bool shows_pictures) {
  nlohmann::json event = parse_json(entry.record);
  event.erase("picture_bytes");
  event.erase("webhook");
  event["has_picture"] = entry.picture_bytes > 0 && shows_pictures;
  return dump(event);
}

}  // namespace

std::optional<EventIndex::Entry> EventIndex::parse(std::string record) {
  try {
    const nlohmann::json json = parse_json(record);
    // Converting a huge float to an integer would be undefined.
    const nlohmann::json picture_bytes = json.value("picture_bytes", nlohmann::json(0U));
    if (!json.at("sequence").is_number_unsigned() ||
        !json.at("captured_unix_ms").is_number_integer() || !picture_bytes.is_number_unsigned() ||
        picture_bytes.get<std::size_t>() > kMaxPictureBytes) {
      return std::nullopt;
    }
    const nlohmann::json track = json.value("track", nlohmann::json());
    return Entry{json.at("sequence"),
                 json.at("id"),
                 json.at("camera"),
                 lower_case(json.at("label").get<std::string>()),
                 json.at("captured_unix_ms"),
                 picture_bytes,
                 std::move(record),
                 kind_in(json),
                 track.is_number_unsigned() ? track.get<TrackId>() : 0,
                 0,
                 json.contains("webhook"),
                 json.contains("problem")};
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

void EventIndex::add(Entry entry) {
  using Kind = CameraEvent::Kind;
  entry.visit = entry.sequence;
  if (entry.kind != Kind::reject) {
    Visit& visit = visits_[{entry.camera, entry.track, entry.label}];
    const bool has_been_away = visit.places <= 0 && entry.captured_unix_ms / kMaxAbsenceMs >
                                                        visit.latest_unix_ms / kMaxAbsenceMs + 1;
    if (visit.first == 0 || (entry.kind == Kind::enter && has_been_away)) visit = {entry.sequence};
    visit.latest = entry.sequence;
    visit.latest_unix_ms = entry.captured_unix_ms;
    visit.places += entry.kind == Kind::enter ? 1 : entry.kind == Kind::leave ? -1 : 0;
    entry.visit = visit.first;
  }
  ids_.insert(entry.id);
  ++labels_[entry.label];
  picture_bytes_ += entry.picture_bytes;
  entries_.push_back(std::move(entry));
}

std::vector<std::string> EventIndex::trim() {
  std::vector<std::string> keys;
  const auto drop_picture = [&](Entry& entry) {
    if (entry.picture_bytes > 0) keys.push_back(event_picture_key(entry.sequence));
    picture_bytes_ -= std::exchange(entry.picture_bytes, 0);
  };
  for (; entries_.size() > kMaxStoredEvents; entries_.pop_front()) {
    drop_picture(entries_.front());
    keys.push_back(camera_event_key(entries_.front().sequence));
    unlist(entries_.front());
  }
  for (auto at = entries_.begin(); picture_bytes_ > kMaxStoredPictureBytes; ++at) drop_picture(*at);
  return keys;
}

void EventIndex::unlist(const Entry& entry) {
  picture_bytes_ -= entry.picture_bytes;
  ids_.erase(entry.id);
  if (entry.is_pending) ++lost_[entry.camera];
  if (--labels_[entry.label] == 0) labels_.erase(entry.label);
  const auto visit = visits_.find({entry.camera, entry.track, entry.label});
  if (visit != visits_.end() && visit->second.latest == entry.sequence) visits_.erase(visit);
}

void EventIndex::erase(const std::set<std::uint64_t>& sequences) {
  for (const Entry& entry : entries_) {
    if (sequences.contains(entry.sequence)) unlist(entry);
  }
  std::erase_if(entries_, [&](const Entry& entry) { return sequences.contains(entry.sequence); });
}

EventIndex::Backlog EventIndex::backlog(const std::string& camera) const {
  Backlog backlog;
  for (const Entry& entry : entries_) {
    if (!entry.is_pending || entry.camera != camera) continue;
    if (backlog.waiting++ == 0) backlog.oldest = &entry;
  }
  return backlog;
}

std::vector<const EventIndex::Entry*> EventIndex::settle(
    const std::function<bool(const Entry&)>& matches) {
  std::vector<const Entry*> settled;
  for (Entry& entry : entries_) {
    if (!entry.is_pending || !matches(entry)) continue;
    nlohmann::json json = parse_json(entry.record);
    json.erase("webhook");
    entry.record = dump(json);
    entry.is_pending = false;
    settled.push_back(&entry);
  }
  return settled;
}

void EventIndex::replace_record(std::uint64_t sequence, std::string record) {
  std::ranges::lower_bound(entries_, sequence, {}, &Entry::sequence)->record = std::move(record);
}

const EventIndex::Entry* EventIndex::find(const std::string& id) const {
  const auto found = std::ranges::find(entries_, id, &Entry::id);
  return found == entries_.end() ? nullptr : &*found;
}

bool EventIndex::has_camera(const std::string& camera) const {
  return std::ranges::find(entries_, camera, &Entry::camera) != entries_.end();
}

TrackId EventIndex::highest_track(const std::string& camera) const {
  TrackId highest = 0;
  for (const Entry& entry : entries_) {
    if (entry.camera == camera) highest = std::max(highest, entry.track);
  }
  return highest;
}

std::set<std::string> EventIndex::label_names() const {
  std::set<std::string> names;
  for (const auto& [label, count] : labels_) names.merge(names_for(label));
  return names;
}

std::string EventIndex::page(const Question& question, bool shows_pictures) const {
  const auto is_wanted = matcher_of(question, labels_);
  JsonText reply;
  reply.open('{').key("events").open('[');
  std::size_t count = 0;
  std::size_t bytes = std::string_view(R"({"events":[],"more":false})").size();
  bool has_more = false;
  for (auto at = entries_.rbegin(); at != entries_.rend() && !has_more; ++at) {
    if (at->sequence >= question.before || !is_wanted(*at)) continue;
    const std::string text = public_text(*at, shows_pictures);
    bytes += text.size() + 1;
    has_more = count == question.most || (count > 0 && bytes > kMaxPageBytes);
    if (!has_more) reply.raw(text);
    ++count;
  }
  return reply.close(']').key("more").raw(has_more ? "true" : "false").close('}').take();
}

std::string EventIndex::visits(const Question& question, bool shows_pictures) const {
  const auto is_wanted = matcher_of(question, labels_);
  std::map<std::uint64_t, std::vector<const Entry*>, std::greater<>> chosen;  // One too many.
  for (auto at = entries_.rbegin(); at != entries_.rend(); ++at) {
    if (chosen.size() > question.most && at->sequence < chosen.rbegin()->first) break;
    if (at->visit >= question.before || !is_wanted(*at)) continue;
    chosen.try_emplace(at->visit);
    if (chosen.size() > question.most + 1) chosen.erase(std::prev(chosen.end()));
  }
  for (const Entry& entry : entries_) {
    const auto visit = chosen.find(entry.visit);
    if (visit != chosen.end()) visit->second.push_back(&entry);
  }
  JsonText reply;
  reply.open('{').key("visits").open('[');
  std::size_t bytes = 0;
  auto visit = chosen.begin();
  for (std::size_t count = 0;
       visit != chosen.end() && count < question.most && bytes < kMaxPageBytes / 2;
       ++visit, ++count) {
    reply.open('{').key("sequence").add(visit->first);
    std::vector<const Entry*>& events = visit->second;
    if (question.most > 1 && events.size() > kMaxListedEvents) {
      reply.key("omitted").add(events.size() - kMaxListedEvents);
      events.erase(events.begin() + kMaxListedEvents / 2, events.end() - kMaxListedEvents / 2);
    }
    reply.key("events").open('[');
    for (const Entry* entry : events) {
      reply.raw(public_text(*entry, shows_pictures));
      bytes += entry->record.size();
    }
    reply.close(']').close('}');
  }
  return reply.close(']')
      .key("more")
      .raw(visit != chosen.end() ? "true" : "false")
      .close('}')
      .take();
}

}  // namespace hyps::hub

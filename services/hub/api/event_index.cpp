#include "services/hub/api/event_index.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/base/text.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxStoredEvents = 10'000;
// The rest of 200 MB is for the log, and for deleted values that the store has yet to compact.
constexpr std::int64_t kMaxStoredPictureBytes = 90'000'000;

// A label may list several names, as in "tabby, tabby cat".
bool lists_name(const std::string& label, const std::string& name) {
  return (", " + label + ",").find(", " + name + ",") != std::string::npos;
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
    return Entry{json.at("sequence"),         json.at("id"),
                 json.at("camera"),           lower_case(json.at("label").get<std::string>()),
                 json.at("captured_unix_ms"), picture_bytes,
                 std::move(record),           json.value("event", nlohmann::json()) == "reject"};
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

void EventIndex::add(Entry entry) {
  ids_.insert(entry.id);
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
    ids_.erase(entries_.front().id);
  }
  for (auto at = entries_.begin(); picture_bytes_ > kMaxStoredPictureBytes; ++at) drop_picture(*at);
  return keys;
}

const EventIndex::Entry* EventIndex::find(const std::string& id) const {
  const auto found = std::ranges::find(entries_, id, &Entry::id);
  return found == entries_.end() ? nullptr : &*found;
}

bool EventIndex::has_camera(const std::string& camera) const {
  return std::ranges::find(entries_, camera, &Entry::camera) != entries_.end();
}

bool EventIndex::has_label(const std::string& label) const {
  const std::string name = lower_case(label);
  return std::ranges::any_of(entries_,
                             [&](const Entry& entry) { return lists_name(entry.label, name); });
}

std::string EventIndex::page(const Question& question, bool shows_pictures) const {
  const std::string label = lower_case(question.label);
  const auto is_wanted = [&](const Entry& entry) {
    return entry.sequence < question.before &&
           entry.is_rejection == (question.state == "rejected") &&
           std::cmp_greater_equal(entry.captured_unix_ms, question.since_unix_ms) &&
           std::cmp_less(entry.captured_unix_ms, question.until_unix_ms) &&
           (question.name.empty() || entry.camera == question.name) &&
           (label.empty() || lists_name(entry.label, label));
  };
  JsonText reply;
  reply.open('{').key("events").open('[');
  std::size_t count = 0;
  std::size_t bytes = std::string_view(R"({"events":[],"more":false})").size();
  bool has_more = false;
  for (auto at = entries_.rbegin(); at != entries_.rend() && !has_more; ++at) {
    if (!is_wanted(*at)) continue;
    nlohmann::json event = parse_json(at->record);
    event.erase("picture_bytes");
    event["has_picture"] = at->picture_bytes > 0 && shows_pictures;
    const std::string text = dump(event);
    bytes += text.size() + 1;
    has_more = count == question.most || (count > 0 && bytes > kMaxPageBytes);
    if (!has_more) reply.raw(text);
    ++count;
  }
  return reply.close(']').key("more").raw(has_more ? "true" : "false").close('}').take();
}

}  // namespace hyps::hub

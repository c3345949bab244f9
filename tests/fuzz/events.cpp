// A query of camera events, followed by the stored events, one in each line.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/image_result.hpp"
#include "services/hub/api/event_index.hpp"
#include "services/hub/api/parsed_question.hpp"
#include "tests/fuzz/check.hpp"

namespace hyps::fuzz {
namespace {

// Follows the pages as a client does, and returns the sequences.
std::vector<std::uint64_t> read_pages(const hub::EventIndex& index, hub::Question question) {
  std::vector<std::uint64_t> sequences;
  for (bool has_more = true; has_more;) {
    const nlohmann::json page = parse_json_or_discard(index.page(question, true));
    require(page.is_object(), "a page is not JSON");
    has_more = page.at("more");
    const nlohmann::json& events = page.at("events");
    require(events.size() <= question.most, "a page has too many events");
    require(!has_more || !events.empty(), "an empty page has a successor");
    for (const nlohmann::json& event : events) {
      require(event.at("sequence").is_number_unsigned(), "a sequence cannot be used as `before`");
      require(event.at("sequence") < question.before, "the events are out of order");
      require(question.name.empty() || event.at("camera") == question.name, "another camera");
      const auto time = event.at("captured_unix_ms").get<std::uint64_t>();
      require(time >= question.since_unix_ms && time < question.until_unix_ms, "another time");
      question.before = sequences.emplace_back(event.at("sequence"));
    }
  }
  return sequences;
}

}  // namespace
}  // namespace hyps::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const auto [query, records] = fuzz::header_and_body(data, size);
  const auto parsed = hub::parse_question(Blob::copy_of(query));
  if (!fuzz::succeeded(parsed)) return 0;
  hub::EventIndex index;
  std::uint64_t last_sequence = 0;
  for (const std::string& record : split(std::string(records.text()), '\n')) {
    const auto entry = hub::EventIndex::parse(record);
    if (!entry || entry->sequence <= last_sequence) continue;
    last_sequence = entry->sequence;
    index.add(*entry);
  }
  (void)index.trim();

  hub::Question question = parsed->question;
  const auto sequences = fuzz::read_pages(index, question);
  const auto labels = names_in(question.label);
  const auto is_known = [&](const std::string& label) {
    return index.label_names().contains(lower_case(label));
  };
  fuzz::require(sequences.empty() || labels.empty() || std::ranges::any_of(labels, is_known),
                "an event has a label that is unknown");
  question.most = 1;
  fuzz::require(fuzz::read_pages(index, question) == sequences, "the page size changes the events");
  return 0;
}

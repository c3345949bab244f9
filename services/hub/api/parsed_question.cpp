#include "services/hub/api/parsed_question.hpp"

#include <fmt/format.h>

#include <map>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

constexpr std::size_t kMaxQueryBytes = 4096;
constexpr std::size_t kLeastPieceBytes = 256;

Error not_understood(const std::string& why) {
  return {ErrorKind::invalid, why + "; write {\"what\": \"job\", \"name\": \"…\"}"};
}

// `target` stays as it is where the key is absent.
Status read_number(const json& query, const char* key, std::size_t low, std::size_t high,
                   std::size_t* target) {
  const auto value = query.find(key);
  if (value == query.end()) return {};
  if (!value->is_number_unsigned() || value->get<std::size_t>() < low ||
      value->get<std::size_t>() > high) {
    return not_understood(fmt::format("'{}' must be a number from {} to {}", key, low, high));
  }
  *target = value->get<std::size_t>();
  return {};
}

}  // namespace

Result<ParsedQuestion> parse_question(const Blob& text) {
  if (text.size() > kMaxQueryBytes) {
    return not_understood(fmt::format("a query may have {} bytes at most", kMaxQueryBytes));
  }
  const json query = parse_json_or_discard(text.text());
  if (!query.is_object()) return not_understood("a query must be a JSON object");
  ParsedQuestion parsed;
  Question& question = parsed.question;
  const std::map<std::string, std::string*> texts{{"what", &question.what},
                                                  {"name", &question.name},
                                                  {"state", &question.state},
                                                  {"label", &question.label}};
  const std::map<std::string, std::size_t*> bounds{{"since_unix_ms", &question.since_unix_ms},
                                                   {"until_unix_ms", &question.until_unix_ms},
                                                   {"before", &question.before},
                                                   {"offset", &question.offset}};
  for (const auto& [key, value] : query.items()) {
    if (key == "most" || key == "pixels" || key == "piece_bytes") continue;
    if (const auto bound = bounds.find(key); bound != bounds.end()) {
      HYPS_CHECK(read_number(query, key.c_str(), 0, SIZE_MAX, bound->second));
      continue;
    }
    const auto known = texts.find(key);
    if (known == texts.end()) return not_understood("'" + key + "' is not a valid query key");
    if (!value.is_string()) return not_understood("'" + key + "' must be a string");
    *known->second = value.get<std::string>();
  }
  HYPS_CHECK(read_number(query, "most", 1, kMaxJobsListed, &question.most));
  HYPS_CHECK(read_number(query, "piece_bytes", kLeastPieceBytes, std::size_t{1} << 20U,
                         &parsed.piece_bytes));
  HYPS_CHECK(read_number(query, "pixels", 16, 1280, &question.pixels));
  return parsed;
}

}  // namespace hyps::hub

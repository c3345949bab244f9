#include "services/hub/jobs/short_result.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"

namespace hyps::hub {

std::string short_result(std::string_view outcome, std::string_view topic) {
  using nlohmann::json;
  constexpr std::size_t kPacketBytes = 256;
  constexpr std::size_t kHeaderBytes = 9;  // The fixed header, the topic's length and the ID.
  constexpr std::size_t kDigestDigits = 16;
  constexpr std::size_t kRevisionDigits = 8;
  constexpr std::size_t kMaxTextBytes = 64;
  json all = parse_json_or_discard(outcome);
  if (!all.is_object()) all = json::object();
  for (const char* key : {"segments", "detections", "top"}) {
    const json list = all.value(key, json());
    if (!list.is_array()) continue;
    if (key != std::string_view("top")) all["count"] = list.size();
    if (!list.empty() && list[0].is_object()) all.update(list[0]);
  }
  json result = json::object();
  for (const std::string_view key :
       {"state", "image_sha256", "possibly_cut", "label", "text", "name", "score", "probability",
        "count", "error_code", "error", "source", "box", "job", "revision"}) {
    const auto value = all.find(key);
    if (value == all.end()) continue;
    json longer = result;
    longer[key] = *value;
    // A shortened name or ID would match the wrong image.
    if (value->is_string() && key != "name") {
      const std::size_t bytes = key == "image_sha256" ? kDigestDigits : kMaxTextBytes;
      longer[key] =
          value->get<std::string>().substr(0, key == "revision" ? kRevisionDigits : bytes);
    }
    if (kHeaderBytes + topic.size() + dump(longer).size() <= kPacketBytes) result = longer;
  }
  return dump(result);
}

}  // namespace hyps::hub

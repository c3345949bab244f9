#include "services/gateway/http/deepstack.hpp"

#include <cmath>
#include <cstdlib>

#include "common/vision/home_assistant/messages.hpp"

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxPredictions = 20;  // Frigate fails on more.

// Frigate discards everything after a label that it does not know, such as these of Darknet.
std::string coco_spelling(const std::string& label) {
  static const std::map<std::string, std::string> spellings{
      {"aeroplane", "airplane"},   {"diningtable", "dining table"},
      {"motorbike", "motorcycle"}, {"pottedplant", "potted plant"},
      {"sofa", "couch"},           {"tvmonitor", "tv"}};
  const auto found = spellings.find(label);
  return found == spellings.end() ? label : found->second;
}

}  // namespace

Result<DetectionRequest> parse_detection_request(const http::Form& form) {
  if (!form.contains("image")) return invalid("the form has no field 'image'");
  DetectionRequest request{form.at("image")};
  const auto field = form.find("min_confidence");
  if (field == form.end() || field->second.empty()) return request;
  const std::string text(field->second.text());
  char* end = nullptr;
  request.min_confidence = std::strtod(text.c_str(), &end);
  if (*end == '\0' && request.min_confidence >= 0 && request.min_confidence <= 1) return request;
  return invalid("min_confidence must be a number from 0 to 1");
}

Json detection_reply(const Json& result, double min_confidence) {
  Json predictions = Json::array();
  for (const Json& found : result.at("detections")) {  // Best first.
    if (found.at("score") < min_confidence || predictions.size() == kMaxPredictions) break;
    const auto pixel = [&](std::size_t i) {
      return std::lround(found.at("box").at(i).get<double>());
    };
    predictions.push_back({{"label", coco_spelling(home_assistant::label_of(found))},
                           {"confidence", found.at("score")},
                           {"x_min", pixel(0)},
                           {"y_min", pixel(1)},
                           {"x_max", pixel(2)},
                           {"y_max", pixel(3)}});
    if (found.contains("then")) predictions.back()["then"] = found["then"];
  }
  const Json& ms = result.at("latency_ms");
  Json reply{{"success", true},
             {"predictions", predictions},
             {"count", predictions.size()},
             {"message", ""},
             {"command", "detect"},
             {"moduleId", result.at("model")},
             {"executionProvider", "CPU"},
             {"canUseGPU", false},
             {"inferenceMs", ms},
             {"processMs", ms},
             {"analysisRoundTripMs", ms}};
  for (const char* key : {"windows", "crops"}) {
    if (result.contains(key)) reply[key] = result[key];
  }
  return reply;
}

}  // namespace hyps::gateway

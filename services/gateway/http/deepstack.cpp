#include "services/gateway/http/deepstack.hpp"

#include <cmath>
#include <cstdlib>

#include "common/vision/types/codec.hpp"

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

Json detection_reply(const ImageResult& result, double min_confidence) {
  Json predictions = Json::array();
  ImageResult counts;
  counts.possibly_cut = result.possibly_cut;
  for (const Detection& found : result.detections) {  // Best first.
    if (!(found.score >= min_confidence) || predictions.size() == kMaxPredictions) {
      // What the model's limit has dropped is weaker than this box.
      counts.possibly_cut = found.score >= min_confidence;
      break;
    }
    predictions.push_back({{"label", coco_spelling(found.name())},
                           {"confidence", found.score},
                           {"x_min", std::lround(found.box.x1)},
                           {"y_min", std::lround(found.box.y1)},
                           {"x_max", std::lround(found.box.x2)},
                           {"y_max", std::lround(found.box.y2)}});
    if (!found.then.empty()) predictions.back()["then"] = parse_json(to_json_text(found.then));
  }
  const std::int64_t ms = result.latency_ms.value_or(0);
  Json reply{{"success", true},
             {"predictions", predictions},
             {"count", predictions.size()},
             {"message", ""},
             {"command", "detect"},
             {"moduleId", result.model.value_or("")},
             {"executionProvider", "CPU"},
             {"canUseGPU", false},
             {"inferenceMs", ms},
             {"processMs", ms},
             {"analysisRoundTripMs", ms}};
  counts.windows = result.windows;
  counts.crops = result.crops;
  for (const auto& entry : result.other) {
    if (entry.first == "revision") counts.other.push_back(entry);
  }
  reply.update(parse_json(to_json_text(counts)));
  return reply;
}

}  // namespace hyps::gateway

#include "services/cli/commands/try_photo.hpp"

#include <fmt/format.h>

#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/answer/rating.hpp"
#include "common/vision/image/payload.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/models/settings_search.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/indented.hpp"

namespace hyps::cli {
namespace {

constexpr std::size_t kShownSettings = 3;
constexpr double kUsualPrior = 0.8;  // Any unusual preprocessing has less.
constexpr std::size_t kMaxPhotoBytes = 256U << 20U;

// The result that `hyps run` gives with this YAML file.
Result<ImageResult> result_with(Model model, const std::string& yaml, engine::Executable& network,
                                const Blob& photo) {
  model.yaml = yaml;
  HYPS_CHECK(apply_settings(model));
  HYPS_TRY(const auto input,
           image::ingest(photo, model.preprocess, model.graph.inputs, &onnx::parse_tensor));
  HYPS_TRY(const auto outputs, network.run(input.tensors));
  return answer::postprocess(model.graph.outputs, outputs, model.reader, 0, input.placement);
}

Result<Box> parse_known_box(const std::string& text) {
  std::vector<double> numbers;
  for (const std::string& part : split(text, ',')) {
    double number = NAN;
    const char* const end = part.data() + part.size();
    numbers.push_back(std::from_chars(part.data(), end, number).ptr == end ? number : NAN);
  }
  const auto is_finite = [](double number) { return std::isfinite(number); };
  if (numbers.size() == 4 && std::ranges::all_of(numbers, is_finite) && numbers[0] < numbers[2] &&
      numbers[1] < numbers[3]) {
    return Box{numbers[0], numbers[1], numbers[2], numbers[3]};
  }
  return invalid(fmt::format(
      "--box {} is not a box; write its corners in pixels, as in 130,220,310,540", text));
}

void print_verdict(bool is_convincing, bool has_known_boxes, const Model& model) {
  if (is_convincing && has_known_boxes) {
    fmt::print(
        "The first settings find your boxes. Compare the drawings, and save the best as {}.\n",
        printable(model.yaml_name));
  } else if (is_convincing) {
    fmt::print(
        "These boxes follow the image, but nothing has confirmed them; mark an object with --box "
        "to "
        "do that. Compare the drawings, and save the best settings as {}.\n",
        printable(model.yaml_name));
  } else {
    fmt::print(
        "No settings are convincing. Try a photo with a few large objects that the model knows{}. "
        "If that fails too, the model may not be a detector, or may need keys that hyps cannot "
        "find, such as its own 'anchors'.\n",
        model.labels_text.empty() ? ""
                                  : ", and check that the labels file has one name for each class");
  }
}

}  // namespace

Result<int> try_photo(const Cli& cli, const ModelFiles& files, const std::string& photo,
                      const std::vector<std::string>& boxes, const std::string& folder) {
  std::vector<Box> known;
  for (const std::string& box : boxes) {
    HYPS_TRY(known.emplace_back(), parse_known_box(box));
  }
  HYPS_TRY(const Model model, load_network(files));
  HYPS_CHECK(check_no_payload(model));
  std::vector<std::string> drawings;
  for (std::size_t rank = 1; rank <= kShownSettings; ++rank) {
    drawings.push_back(std::filesystem::path(folder) /
                       fmt::format("{}-try-{}.jpg", model.name, rank));
  }
  HYPS_CHECK(check_drawn(drawings, files.paths({photo})));
  HYPS_TRY(const Blob file, read_file(photo, kMaxPhotoBytes));
  const auto engine = engine::make_onednn_engine(0);
  HYPS_TRY(const auto network, engine->compile(model.graph));
  HYPS_TRY(const auto rated, search_settings(model, *network, image::without_base64(file), known));
  auto candidates = nlohmann::json::array();
  bool is_convincing = false;
  for (const RatedSettings& settings : rated) {
    if (candidates.size() == kShownSettings) break;
    auto result = result_with(model, settings.yaml, *network, file);
    if (!result) continue;  // The search's preprocessing differs slightly, as in its rounding.
    const std::string& drawing = drawings[candidates.size()];
    HYPS_CHECK(write_drawn(file, *result, drawing));
    const double rating = std::round(settings.rating * 100) / 100;
    if (candidates.empty()) is_convincing = rating >= answer::kConvincingRating;
    const bool is_usual = settings.prior > kUsualPrior;
    result->outputs.reset();
    result->picture.reset();
    candidates.push_back(parse_json(to_json_text(*result)));
    candidates.back().update(
        {{"rating", rating}, {"usual", is_usual}, {"yaml", settings.yaml}, {"drawn", drawing}});
    const std::string text =
        fmt::format("# {}. Rating {:.2f}{}, drawn in {}\n# {} found: {}\n{}\n", candidates.size(),
                    rating, is_usual ? "" : " with unusual preprocessing", drawing,
                    result->detections.size(), in_one_line(findings_of(*result, 5)), settings.yaml);
    if (!cli.json()) fmt::print("{}", printable(text, "\n"));
  }
  if (cli.json()) {
    const nlohmann::json all{{"convincing", is_convincing},
                             {"confirmed", is_convincing && !known.empty()},
                             {"candidates", candidates}};
    fmt::print("{}\n", indented(all));
  } else {
    print_verdict(is_convincing, !known.empty(), model);
  }
  return is_convincing ? kOk : kBadResult;
}

}  // namespace hyps::cli

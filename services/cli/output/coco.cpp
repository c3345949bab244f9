#include "services/cli/output/coco.hpp"

#include <fmt/format.h>

#include <charconv>
#include <filesystem>
#include <fstream>

#include "common/api/replies/replies.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/some_names.hpp"

namespace hyps::cli {
namespace {

// It is null if the data set lacks the image.
Json coco_image_id(const CocoIds& ids, const std::string& path) {
  if (ids.images.empty()) {
    const std::string stem = std::filesystem::path(path).stem();
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(stem.data(), stem.data() + stem.size(), number);
    return error == std::errc() && *end == '\0' ? Json(number) : Json(stem);
  }
  std::size_t at = 0;
  do {
    if (const auto found = ids.images.find(path.substr(at)); found != ids.images.end())
      return found->second;
    at = path.find('/', at) + 1;
  } while (at > 0);
  return {};
}

Json coco_object(const Detection& found, const Json& image, const Json& category) {
  const auto rounded = [](double pixels) { return std::round(pixels * 100) / 100; };
  const Box& box = found.box;
  Json object{{"image_id", image},
              {"category_id", category},
              {"score", found.score_or_zero()},
              {"bbox", {box.x1, box.y1, rounded(box.width()), rounded(box.height())}}};
  for (const auto& [at, confidence] : found.keypoints) {
    for (const double value : {at.x, at.y, confidence.value_or(1)})
      object["keypoints"].push_back(value);
  }
  return object;
}

}  // namespace

Result<CocoIds> CocoIds::read(const std::string& annotations) try {
  CocoIds ids;
  if (annotations.empty()) return ids;
  // The labelled objects are most of the file, and would not fit in a Pi's memory.
  bool is_wanted = true;
  const Json all =
      Json::parse(std::ifstream(annotations), [&](int depth, auto event, const Json& key) {
        if (depth == 1 && event == Json::parse_event_t::key) is_wanted = key != "annotations";
        return is_wanted || depth == 0;
      });
  for (const Json& one : all.at("images")) ids.images[one.at("file_name")] = one.at("id");
  for (const Json& one : all.at("categories"))
    ids.categories[lower_case(one.at("name").get<std::string>())] = one.at("id");
  return ids;
} catch (const std::exception& error) {
  return invalid(annotations + " is not a file of COCO annotations: " + error.what());
}

Status write_coco(const std::string& results, const CocoIds& ids, const std::string& path) {
  std::ifstream in(results);
  std::ofstream out(path);
  SomeNames unknown;
  std::set<std::string> unknown_labels;
  const char* separator = "\n";
  out << '[';
  for (std::string line; std::getline(in, line);) {
    const Json json = parse_json_or_discard(line);
    if (!json.is_object())
      return invalid(results + " has a damaged line; delete it, and repeat the command");
    if (reply::state_in(json) != protocol::JobState::done) continue;
    HYPS_TRY(const ImageResult result, read_result(json));
    if (!result.is(ImageResult::Kind::boxes)) return invalid("--coco needs a detector");
    const Json image = coco_image_id(ids, text_in(json, "image"));
    if (image.is_null()) unknown.add(text_in(json, "image"));
    if (image.is_null()) continue;
    for (const Detection& found : result.detections) {
      const auto category = ids.categories.find(lower_case(found.name()));
      if (ids.categories.empty() || category != ids.categories.end()) {
        out << std::exchange(separator, ",\n")
            << dump(coco_object(found, image,
                                ids.categories.empty() ? Json(found.id) : category->second));
      } else if (unknown_labels.insert(found.name()).second) {
        unknown.add("the label " + found.name());
      }
    }
  }
  if (!(out << "\n]\n").flush()) return Error{ErrorKind::io, "cannot write " + path};
  if (unknown.count() > 0)
    fmt::print(stderr, "{} omits what the annotations lack:\n{}", path, unknown.lines());
  if (ids.categories.empty())
    fmt::print(stderr,
               "The categories in {} are the model's class numbers. For a data set's IDs, add "
               "--annotations.\n",
               path);
  return {};
}

}  // namespace hyps::cli

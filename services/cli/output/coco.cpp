#include "services/cli/output/coco.hpp"

#include <fmt/format.h>

#include <charconv>
#include <filesystem>
#include <fstream>
#include <set>

#include "common/base/file.hpp"
#include "common/base/json_reader.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/image_outcome.hpp"
#include "services/cli/output/saved_records.hpp"
#include "services/cli/output/some_names.hpp"

namespace hyps::cli {
namespace {

// Labelling tools write either kind of slash.
Texts components_from_name(std::string path) {
  std::ranges::replace(path, '\\', '/');
  Texts parts = split(path, '/');
  std::erase_if(parts, [](const std::string& part) { return part.empty() || part == "."; });
  std::ranges::reverse(parts);
  if (parts.empty()) parts.emplace_back();
  return parts;
}

// Gives each photo an ID that no other has. The more of their folders two paths share, the better
// they match.
class ImageIds {
 public:
  explicit ImageIds(const CocoIds& ids) : ids_(ids) {}

  void add(const std::string& path) {
    const auto [id, depth] = best_match(path);
    Rivals& rivals = rivals_[id];
    if (depth > rivals.depth) rivals = {depth, 0};
    if (depth == rivals.depth) ++rivals.count;
  }

  // REQUIRES: all photos have been added. The ID is null if the photo must be left out.
  Json id_of(const std::string& path) {
    const auto [id, depth] = best_match(path);
    const Rivals& rivals = rivals_[id];
    if (depth == 0 || depth < rivals.depth) {
      unknown_.add(path);
      return {};
    }
    if (!id.is_null() && rivals.count == 1) return id;
    clashes_.add(path);
    return ids_.images.empty() ? Json(path) : Json();
  }

  SomeNames& unknown() { return unknown_; }
  [[nodiscard]] const SomeNames& clashes() const { return clashes_; }

 private:
  struct Rivals {
    std::ptrdiff_t depth = 0;
    int count = 0;
  };

  // The ID is null if several images of the data set match equally well, or none does.
  [[nodiscard]] std::pair<Json, std::ptrdiff_t> best_match(const std::string& path) const {
    if (ids_.images.empty()) {
      const std::string stem = std::filesystem::path(path).stem();
      std::int64_t number = 0;
      const auto [end, error] = std::from_chars(stem.data(), stem.data() + stem.size(), number);
      return {error == std::errc() && *end == '\0' ? Json(number) : Json(stem), 1};
    }
    const Texts parts = components_from_name(path);
    std::pair<Json, std::ptrdiff_t> best{Json(), 0};
    for (auto [at, end] = ids_.images.equal_range(parts[0]); at != end; ++at) {
      const auto& [other, id] = at->second;
      const std::ptrdiff_t shared = std::ranges::mismatch(parts, other).in1 - parts.begin();
      // A path that is matched as a whole beats one that goes on differently.
      const std::ptrdiff_t depth = 2 * shared + (shared == std::ssize(other) ? 1 : 0);
      if (depth >= best.second) best = {depth > best.second ? id : Json(), depth};
    }
    if (best.first.is_null()) best.second = std::min<std::ptrdiff_t>(best.second, 1);
    return best;
  }

  const CocoIds& ids_;
  std::map<Json, Rivals> rivals_;
  SomeNames unknown_, clashes_;
};

// Calls `take` with each result that is done, and its image.
Status for_each_saved(const std::string& results,
                      const std::function<Status(const Json&, const std::string&)>& take) {
  std::ifstream in(results);
  RecordReader reader(in);
  for (std::string line; reader.next(line);) {
    if (line.find_first_not_of(" \t") == line.npos) continue;
    const Json json = parse_json_or_discard(line);
    const auto outcome = reply::read<ImageOutcome>(json);
    if (!outcome)
      return invalid(results + " has a damaged line; delete it, and repeat the command");
    if (outcome->is_done()) HYPS_CHECK(take(json, outcome->image));
  }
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
  const auto is_wanted = [](std::size_t depth, const std::string& key) {
    return depth == 1 ? key == "images" || key == "categories"
                      : key == "id" || key == "file_name" || key == "name";
  };
  HYPS_TRY(const Blob text, map_file(annotations));
  Json all;
  const Status read = read_json(text.text(), all, {.keeps = is_wanted});
  if (!read) throw std::invalid_argument(read.error().message);
  for (const Json& one : all.at("images")) {
    const Texts path = components_from_name(one.at("file_name"));
    ids.images.emplace(path[0], Image{path, one.at("id")});
  }
  for (const Json& one : all.at("categories"))
    ids.categories[lower_case(one.at("name").get<std::string>())] = one.at("id");
  return ids;
} catch (const std::exception& error) {
  return invalid(annotations + " is not a file of COCO annotations: " + error.what());
}

Status write_coco(const std::string& results, const CocoIds& ids, const std::string& path) {
  ImageIds images(ids);
  HYPS_CHECK(for_each_saved(results, [&](const Json& /*json*/, const std::string& photo) {
    images.add(photo);
    return Status();
  }));
  std::ofstream out(path);
  SomeNames& unknown = images.unknown();
  std::set<std::string> unknown_labels;
  const char* separator = "\n";
  out << '[';
  HYPS_CHECK(for_each_saved(results, [&](const Json& json, const std::string& photo) -> Status {
    HYPS_TRY(const ImageResult result, read_result(json));
    if (!result.is(ImageResult::Kind::boxes)) return invalid("--coco needs a detector");
    const Json image = images.id_of(photo);
    if (image.is_null()) return {};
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
    return {};
  }));
  if (!(out << "\n]\n").flush()) return Error{ErrorKind::io, "cannot write " + path};
  if (unknown.count() > 0)
    fmt::print(stderr, "{} omits what the annotations lack:\n{}", path, unknown.lines());
  if (images.clashes().count() > 0)
    fmt::print(stderr, "The names of these photos are ambiguous, so {} {}:\n{}", path,
               ids.images.empty() ? "has their paths as IDs" : "omits them",
               images.clashes().lines());
  if (ids.categories.empty())
    fmt::print(stderr,
               "The categories in {} are the model's class numbers. For a data set's IDs, add "
               "--annotations.\n",
               path);
  return {};
}

}  // namespace hyps::cli

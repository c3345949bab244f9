#include "tests/bench/cameras/clips.hpp"

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "tests/bench/support/report.hpp"

namespace hyps::bench {
namespace {

constexpr double kToleranceS = 2;

// Without the header.
std::vector<std::vector<std::string>> rows_of(const std::string& file) {
  const auto text = read_text_file(file, 1U << 20U);
  if (!text) throw CannotRunHere("HYPS_ASSETS has no labelled clips: " + text.error().message);
  std::vector<std::vector<std::string>> rows;
  for (const std::string& line : split(text->substr(text->find('\n') + 1), '\n')) {
    if (!line.empty()) rows.push_back(split(line, '\t'));
  }
  return rows;
}

}  // namespace

std::vector<Clip> read_clips(const std::string& folder) {
  const auto crossings = rows_of(folder + "crossings.tsv");
  std::vector<Clip> clips;
  for (const auto& row : rows_of(folder + "clips.tsv")) {
    tracking::Lines lines;
    if (!tracking::add_line(lines, "count=" + row.at(1))) fail("bad line: " + row[1]);
    Clip clip{row[0], lines.at("count"), std::stoi(row.at(2)) + std::stoi(row.at(3))};
    // split() drops an empty column, and the description that follows names no label.
    if (row.size() > 4) clip.also_in_scene = names_in(row[4]);
    for (const auto& one : crossings) {
      if (one[0] == clip.name)
        clip.crossings.push_back({std::stod(one.at(1)), one.at(2), one.at(3)});
    }
    std::ranges::sort(clip.crossings, {}, &Clip::Crossing::time_s);
    clips.push_back(std::move(clip));
  }
  return clips;
}

Clip mirrored(Clip clip) {
  for (Point& end : clip.line) end.x = 1 - end.x;
  for (auto& [time_s, kind, direction] : clip.crossings) {
    if (direction == "left" || direction == "right")
      direction = direction == "left" ? "right" : "left";
  }
  return clip;
}

void Score::add(const Clip& clip, const Json& events) {
  std::vector<Clip::Crossing> unused = clip.crossings;
  int enters = 0;
  for (const Json& event : events) {
    if (event.at("label") == "bicycle") continue;  // They are not labelled.
    if (event.at("event") == "enter") ++enters;
    if (event.at("event") != "cross") continue;
    ++reported_;
    const auto label = std::ranges::find_if(unused, [&](const Clip::Crossing& one) {
      return (one.kind == "person") == (event.at("label") == "person") &&
             one.direction == event.at("direction").get<std::string>() &&
             std::abs(one.time_s - event.at("time_s").get<double>()) <= kToleranceS;
    });
    if (label == unused.end()) continue;
    unused.erase(label);
    ++true_;
  }
  labelled_ += static_cast<double>(clip.crossings.size());
  wrong_enters_ += std::abs(enters - clip.objects);
  objects_ += clip.objects;
}

}  // namespace hyps::bench

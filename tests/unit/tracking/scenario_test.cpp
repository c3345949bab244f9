// Plays each file of scenarios/ through the pipeline. scenarios/README.md has the format.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <fstream>
#include <sstream>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "common/vision/tracking/pipeline.hpp"
#include "common/vision/types/codec.hpp"
#include "tests/support/paths/paths.hpp"

namespace hyps::tracking {
namespace {

using Words = std::vector<std::string>;
constexpr std::string_view kSeparator = "----\n";

std::filesystem::path folder() { return test::source_dir() / "tests/unit/tracking/scenarios"; }

Box box_in(const std::string& text) {
  const Words numbers = split(text, ',');
  return {std::stod(numbers.at(0)), std::stod(numbers.at(1)), std::stod(numbers.at(2)),
          std::stod(numbers.at(3))};
}

struct TimedLine {
  double from = 0;
  double to = 0;
  Words words;

  [[nodiscard]] bool covers(double time_s) const {
    return from < time_s + 1e-3 && time_s < to + 1e-3;
  }
  // The word after this one, if there is such a word.
  [[nodiscard]] std::optional<std::string> after(const char* word) const {
    const auto found = std::ranges::find(words, word);
    return found == words.end() ? std::nullopt : std::optional(words.at(found - words.begin() + 1));
  }
};

class Player {
 public:
  std::string play(const std::string& script) {
    std::vector<TimedLine> lines;
    double end_s = 0;
    for (const std::string& text : split(script, '\n')) {
      const Words words = split(text.substr(0, text.find('#')), ' ');
      if (words.empty()) continue;
      if (words[0] == "options") {
        set_options(words);
        continue;
      }
      const Words times = split(words[0], '-');
      lines.push_back(
          {std::stod(times.front()), std::stod(times.back()), {words.begin() + 1, words.end()}});
      end_s = std::max(end_s, lines.back().to);
    }
    pipeline_ = std::make_unique<Pipeline>(options_);
    for (int frame = 0; (now_s_ = frame / fps_) < end_s + 1e-3; ++frame) play_frame(lines);
    return output_;
  }

 private:
  void set_options(const Words& words) {
    Rules& rules = options_.rules;
    for (std::size_t i = 1; i < words.size(); i += 2) {
      const std::string& name = words[i];
      const std::string& value = words.at(i + 1);
      Status status;
      if (name == "--fps") {
        fps_ = std::stod(value);
      } else if (name == "--image") {
        image_ = {std::stoi(value), std::stoi(value.substr(value.find('x') + 1))};
      } else if (name == "--view") {
        options_.view = value;
      } else if (name == "--recheck") {
        rules.recheck = "large";
        recheck_s_ = std::stod(value);
      } else if (name == "--recheck-timeout") {
        rules.recheck_timeout_s = std::stod(value);
      } else if (name == "--confirm") {
        rules.confirm = std::stoi(value);
      } else if (name == "--applies-to" || name == "--min-stay") {
        (name == "--min-stay" ? rules.min_stays
                              : rules.applies_to)[value.substr(0, value.find('='))] =
            value.substr(value.find('=') + 1);
      } else {
        status = name == "--zone"        ? add_zone(rules.zones, value)
                 : name == "--mask"      ? add_zone(rules.masks, value)
                 : name == "--only"      ? set_only(rules.only, value)
                 : name == "--line"      ? add_line(rules.lines, value)
                 : name == "--threshold" ? add_threshold(rules.thresholds, value)
                                         : invalid("there is no option " + name);
      }
      if (status) status = check(rules);
      ASSERT_TRUE(status) << status.error().message;
    }
  }

  void play_frame(const std::vector<TimedLine>& lines) {
    ImageResult result;
    result.kind = ImageResult::Kind::boxes;
    result.picture = image_;
    result.times.time_s = now_s_;
    std::set<std::string> commands;
    truths_.push_back(result);
    for (const TimedLine& line : lines) {
      if (!line.covers(now_s_)) continue;
      if (line.words.at(0) == "restart") {
        set_options(line.words);
        pipeline_ = std::make_unique<Pipeline>(options_);
        job_ = 0;
        if (const auto snapshot = parse_snapshot(snapshot_)) pipeline_->restore(*snapshot);
      } else if (line.words.size() == 1) {
        EXPECT_THAT(line.words[0], testing::AnyOf("unchanged", "outage", "status", "end", "fails"));
        commands.insert(line.words[0]);
      } else {
        add_object(line, result);
      }
    }
    std::ranges::stable_sort(result.detections, std::greater(), &Detection::score);
    if (commands.contains("unchanged")) {
      print(pipeline_->repeat(result.times, skipped_s_ = now_s_));
    } else if (!commands.contains("outage")) {
      print(pipeline_->update(result, {now_s_, skipped_s_},
                              Blob::of(std::to_string(truths_.size() - 1))));
    }
    recheck(commands.contains("fails"));
    if (commands.contains("end")) print(pipeline_->finish(now_s_));
    if (commands.contains("status")) print_status();
    if (const auto scene = pipeline_->take_snapshot()) snapshot_ = to_json_text(*scene);
  }

  // A frame's JPEG is its index in truths_.
  void recheck(bool fails) {
    print(pipeline_->release(now_s_));
    while (const auto request = pipeline_->rechecks().request(now_s_)) {
      if (std::exchange(job_, request->number) != request->number) {
        output_ += fmt::format("{:.1f} job{}\n", now_s_, request->area ? " with a crop" : "");
        due_s_ = now_s_ + recheck_s_;
      }
      if (now_s_ < due_s_) return;
      ImageResult truth = truths_.at(std::stoul(std::string(request->jpeg.text())));
      if (const auto& area = request->area) transform(truth, {1, 1}, {-area->x1, -area->y1});
      pipeline_->rechecks().take_result(fails ? Result<ImageResult>(invalid("it fails")) : truth);
      print(pipeline_->release(now_s_));
    }
  }

  void add_object(const TimedLine& line, ImageResult& result) {
    Detection& found = result.detections.emplace_back();
    found.label = line.words[0];
    std::ranges::replace(found.label, '_', ' ');
    found.score = std::stod(line.words[1]);
    if (line.words.size() == 2) {
      result.kind = ImageResult::Kind::classes;
      return;
    }
    const Box first = box_in(line.words[2]);
    const Box last = box_in(line.after(">").value_or(line.words[2]));
    const double part = line.to > line.from ? (now_s_ - line.from) / (line.to - line.from) : 0;
    found.box =
        intersection({std::lerp(first.x1, last.x1, part), std::lerp(first.y1, last.y1, part),
                      std::lerp(first.x2, last.x2, part), std::lerp(first.y2, last.y2, part)},
                     Box{0, 0, 1, 1} * image_.sides());
    const int jitter = std::stoi(line.after("jitters").value_or("0"));
    const double shift = static_cast<double>(random_.below(2 * jitter + 1)) - jitter;
    found.box.x1 += shift;
    found.box.x2 += shift;
    if (const std::string truth = line.after("is").value_or(found.label); truth != "nothing") {
      truths_.back().detections.push_back({0, 0.95, found.box, truth});
    }
    const auto text = line.after("reads");
    if (!text) return;
    result.crops["reader"] = {};
    if (overlaps(pipeline_->focus(now_s_).tracks.known, found.box / image_.sides())) return;
    ImageResult& reading = found.then["reader"];
    reading.kind = ImageResult::Kind::text;
    reading.text = *text == "nothing" ? "" : *text;
    reading.text_score = 1;
  }

  void print(const CameraEvents& events) {
    for (const CameraEvent& event : events) {
      output_ +=
          fmt::format("{:.1f} {} {} {}", now_s_, name_of(event.kind), event.label, event.track);
      const std::string text = event.then.empty() ? "" : summary_of(event.then.begin()->second);
      const std::string verdict = event.recheck ? name_of(event.recheck->verdict) : "";
      for (const std::string& word :
           {event.zone.value_or(""), event.line, event.direction, text, verdict}) {
        if (!word.empty()) output_ += " " + word;
      }
      const double seen_s = event.sighting.times.time_s.value_or(-1);
      output_ += seen_s == now_s_ ? "\n" : fmt::format(" (seen at {:.1f})\n", seen_s);
    }
  }

  void print_status() {
    output_ += fmt::format("{:.1f} status", now_s_);
    for (const auto& [label, count] : pipeline_->counts())
      output_ += fmt::format(" {}={}", label, count);
    for (const auto& [zone, polygon] : options_.rules.zones) {
      for (const auto& [label, count] : pipeline_->counts(zone)) {
        output_ += fmt::format(" {}:{}={}", zone, label, count);
      }
    }
    output_ += pipeline_->scene().needs_frames() ? " needs frames\n" : "\n";
  }

  Scene::Options options_{{.confirm = kDefaultConfirm}};
  double fps_ = 2;
  ImageSize image_{1000, 500};
  std::unique_ptr<Pipeline> pipeline_;
  Random random_{1};
  double now_s_ = 0;
  double skipped_s_ = 0;
  std::vector<ImageResult> truths_;  // What the recheck finds in each frame.
  double recheck_s_ = 0;
  std::uint64_t job_ = 0;
  double due_s_ = 0;
  std::string snapshot_;
  std::string output_;
};

Words scenario_names() {
  Words names;
  for (const auto& file : std::filesystem::directory_iterator(folder())) {
    if (file.path().extension() == ".txt") names.push_back(file.path().stem());
  }
  std::ranges::sort(names);
  return names;
}

class Scenario : public testing::TestWithParam<std::string> {};

TEST_P(Scenario, GivesItsEvents) {
  const auto path = folder() / (GetParam() + ".txt");
  const std::string text = read_text_file(path, 1U << 20U).value();
  const std::size_t separator = text.find(kSeparator);
  ASSERT_NE(separator, text.npos) << "the line ---- is missing";
  const std::string script = text.substr(0, separator);
  const std::string events = Player().play(script);
  if (std::getenv("HYPS_REWRITE") != nullptr) {  // NOLINT(concurrency-mt-unsafe): one thread.
    ASSERT_TRUE(write_file(path, script + std::string(kSeparator) + events));
  }
  EXPECT_EQ(text.substr(separator + kSeparator.size()), events);
}

INSTANTIATE_TEST_SUITE_P(Files, Scenario, testing::ValuesIn(scenario_names()),
                         [](const auto& one) { return one.param; });

}  // namespace
}  // namespace hyps::tracking

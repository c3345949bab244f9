#include "services/cli/cluster/video_events.hpp"

#include <fmt/format.h>

#include <fstream>

#include "common/base/printable.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/local/command.hpp"
#include "services/cli/models/frames.hpp"
#include "services/cli/output/event_table.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {
namespace {

std::vector<std::string> drawn_videos(const VideoEvents& events) {
  auto names = drawn_names(events.files, events.folder);
  for (std::string& name : names) name = std::filesystem::path(name).replace_extension(".mp4");
  return names;
}

// Keeps the confirmed tracks, each in its own colour.
nlohmann::json tracks_in(nlohmann::json result) {
  if (!result.contains("detections")) return result;
  std::set<tracking::TrackId> shown;
  for (nlohmann::json& found : std::exchange(result["detections"], nlohmann::json::array())) {
    if (!found.contains("track_label")) continue;
    const tracking::TrackId track = found.at("track");
    if (!shown.insert(track).second) continue;
    found["label"] = fmt::format("{} #{}", found["track_label"].get<std::string>(), track);
    found["id"] = track;
    result["detections"].push_back(std::move(found));
  }
  return result;
}

std::vector<drawing::Mark> region_marks(const tracking::Scene::Options& scene,
                                        const nlohmann::json& result) {
  std::vector<drawing::Mark> marks;
  if (!result.contains("picture")) return marks;
  const double width = result["picture"].at("width");
  const double height = result["picture"].at("height");
  const auto add = [&](const auto& regions) {
    for (const auto& [name, points] : regions) {
      marks.push_back({.text = name});
      for (const auto& [x, y] : points) marks.back().outline.push_back({x * width, y * height});
    }
  };
  add(scene.zones);
  add(scene.lines);
  return marks;
}

// Collects JPEGs in a temporary file beside the video, and then lets ffmpeg encode them.
class VideoWriter {
 public:
  explicit VideoWriter(const std::string& path)
      : path_(std::filesystem::absolute(path)), frames_path_(path_ + ".part") {
    std::error_code ignored;  // finish() reports it.
    std::filesystem::create_directories(std::filesystem::path(path_).parent_path(), ignored);
    frames_.open(frames_path_, std::ios::binary);
  }
  ~VideoWriter() {
    std::error_code ignored;
    std::filesystem::remove(frames_path_, ignored);
  }
  VideoWriter(const VideoWriter&) = delete;
  VideoWriter& operator=(const VideoWriter&) = delete;

  void add(const std::string& jpeg, double time_s) {
    frames_ << jpeg;
    if (count_++ == 0) first_s_ = time_s;
    last_s_ = time_s;
  }

  Status finish() {
    if (!frames_.flush()) return Error{ErrorKind::io, "cannot write " + frames_path_};
    HYPS_TRY(const std::string ffmpeg, video::find_ffmpeg());
    const double fps = last_s_ > first_s_ ? (count_ - 1) / (last_s_ - first_s_) : 1;
    const auto ran = run_command(
        {ffmpeg, "-nostdin", "-v", "error", "-y", "-f", "mjpeg", "-framerate",
         fmt::format("{:.3f}", fps), "-i", frames_path_, "-vf", "pad=ceil(iw/2)*2:ceil(ih/2)*2",
         "-pix_fmt", "yuv420p", "-preset", "veryfast", path_},
        std::chrono::hours(24));
    if (!ran) return ran.error().about(path_);
    return {};
  }

 private:
  const std::string path_;
  const std::string frames_path_;
  std::ofstream frames_;
  int count_ = 0;
  double first_s_ = 0;
  double last_s_ = 0;
};

}  // namespace

Status VideoEvents::check() const {
  for (const std::string& file : files) {
    if (!is_video(file))
      return invalid("--events needs videos, and " + printable(file) + " is not one");
  }
  return folder.empty() ? Status() : check_outputs(drawn_videos(*this), files);
}

Status VideoEvents::print(const Cli& cli, nlohmann::json& results) const {
  std::vector<nlohmann::json> events;
  for (auto result = results.begin(); result != results.end();) {
    // A video's frames are named "clip.mp4#1" and so on.
    const std::string first = result->at("image");
    const auto earlier = std::ssize(events);
    tracking::Scene video(scene);
    const auto add = [&](tracking::Scene::Events more) {
      for (nlohmann::json& event : more) {
        if (files.size() > 1) event["video"] = first.substr(0, first.rfind('#'));
        events.push_back(std::move(event));
      }
    };
    do {
      if (result->value("state", "") != "done") {
        fmt::print(stderr, "{}: {}\n", printable(result->value("image", "")),
                   printable(result->value("error", "no result")));
      } else if (!result->contains("detections") && !result->contains("top")) {
        return invalid("--events needs a detector or a classifier");
      } else {
        add(video.update(*result, result->value("time_s", 0.0)));
      }
    } while (++result != results.end() && result->contains("time_s") &&
             !result->value("image", "").ends_with("#1"));
    add(video.finish());
    // That an object has left is known only later.
    std::ranges::stable_sort(
        events.begin() + earlier, events.end(), {},
        [](const nlohmann::json& event) { return event.value("time_s", 0.0); });
  }
  for (std::size_t i = 0; i < events.size(); ++i) events[i]["id"] = std::to_string(i + 1);
  if (!cli.json()) {
    fmt::print("{}", event_table(events));
    return {};
  }
  for (const nlohmann::json& event : events) {
    fmt::print("{}\n", event.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  }
  return {};
}

Status VideoEvents::draw(const nlohmann::json& results) const {
  const auto names = drawn_videos(*this);
  std::optional<VideoWriter> writer;
  Frames frames(files, fps);
  for (const nlohmann::json& result : results) {
    const auto frame = frames.next();
    if (!frame || !frame->data) continue;
    if (writer && frame->number == 1) HYPS_CHECK(writer->finish());
    if (!writer || frame->number == 1) writer.emplace(names[frame->file]);
    HYPS_TRY(const std::string jpeg,
             drawn(*frame->data, tracks_in(result), region_marks(scene, result)));
    writer->add(jpeg, result.value("time_s", 0.0));
  }
  return writer ? writer->finish() : Status();
}

}  // namespace hyps::cli

#include "services/cli/cluster/video_events.hpp"

#include <fmt/format.h>

#include <fstream>
#include <utility>

#include "common/api/admin/recheck_job.hpp"
#include "common/base/printable.hpp"
#include "common/vision/tracking/pipeline.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/local/command.hpp"
#include "services/cli/local/signal_cleanup.hpp"
#include "services/cli/models/frames.hpp"
#include "services/cli/output/event_table.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {
namespace {

constexpr std::string_view kDrawnVideoComment = "annotated by hyps";

// ffmpeg writes the comment at the end of the file.
bool is_drawn_video(std::string_view video) {
  constexpr std::size_t kTailBytes = 256;
  return video.find(kDrawnVideoComment, video.size() - std::min(video.size(), kTailBytes)) !=
         std::string_view::npos;
}

std::vector<std::string> drawn_videos(const VideoEvents& events) {
  auto names = drawn_names(events.files, events.folder);
  for (std::string& name : names) name = std::filesystem::path(name).replace_extension(".mp4");
  return names;
}

// That an object has left is known only later. An early `cross` stays behind its track's `enter`.
void sort_by_time(std::span<CameraEvent> events) {
  std::map<TrackId, double> entered_s;
  std::set<TrackId> has_crossed;
  for (const CameraEvent& event : events) {
    if (event.kind == CameraEvent::Kind::cross) has_crossed.insert(event.track);
    if (event.kind == CameraEvent::Kind::enter && !has_crossed.contains(event.track))
      entered_s.emplace(event.track, event.sighting.times.time_s.value_or(0));
  }
  std::ranges::stable_sort(events, {}, [&](const CameraEvent& event) {
    return std::max(event.sighting.times.time_s.value_or(0), entered_s[event.track]);
  });
}

// Keeps the confirmed tracks, each in its own colour.
ImageResult tracks_in(ImageResult result, const tracking::Rules& rules) {
  if (!result.is(ImageResult::Kind::boxes)) return result;
  result = tracking::confirmed(std::move(result));
  std::erase_if(result.detections,
                [&](const Detection& found) { return !is_wanted(rules, found.label); });
  for (Detection& found : result.detections) {
    found.label += fmt::format(" #{}", found.track);
    found.id = static_cast<int>(found.track);
  }
  return result;
}

std::vector<drawing::Mark> region_marks(const tracking::Rules& rules, const ImageResult& result) {
  std::vector<drawing::Mark> marks;
  if (!result.picture) return marks;
  const Point sides = result.sides();
  const auto add = [&](const auto& regions) {
    for (const auto& [name, points] : regions) {
      marks.push_back({.text = name});
      for (const auto& [x, y] : points) marks.back().outline.push_back({x * sides.x, y * sides.y});
    }
  };
  add(rules.zones);
  add(rules.lines);
  add(rules.masks);
  return marks;
}

Result<ImageResult> run_recheck(client::Client& client, const VideoEvents& settings,
                                const tracking::Rechecks::Request& request) {
  HYPS_TRY(const auto job,
           recheck_job(request, JobId(client::random_name()), settings.rules.recheck, ""));
  const auto outcome = client.infer(job, settings.timeout);
  if (!outcome) return Error{ErrorKind::disconnected, "no result in time"};
  return recheck_result(parse_json_or_discard(outcome->text()));
}

// Collects JPEGs in a temporary folder beside the video, and then lets ffmpeg encode them.
class VideoWriter {
 public:
  explicit VideoWriter(const std::string& path) : path_(std::filesystem::absolute(path)) {
    std::error_code ignored;  // finish() reports it.
    std::filesystem::create_directories(folder_, ignored);
    frames_.open(frames_path_, std::ios::binary);
  }
  ~VideoWriter() {
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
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
    const std::string video = folder_ + "/video.mp4";
    const auto ran = run_command({ffmpeg,
                                  "-nostdin",
                                  "-v",
                                  "error",
                                  "-y",
                                  "-f",
                                  "mjpeg",
                                  "-framerate",
                                  fmt::format("{:.3f}", fps),
                                  "-i",
                                  frames_path_,
                                  "-vf",
                                  "pad=ceil(iw/2)*2:ceil(ih/2)*2",
                                  "-pix_fmt",
                                  "yuv420p",
                                  "-preset",
                                  "veryfast",
                                  "-metadata",
                                  fmt::format("comment={}", kDrawnVideoComment),
                                  video},
                                 std::chrono::hours(24));
    if (!ran) return ran.error().about(path_);
    HYPS_CHECK(check_derived_output(path_, is_drawn_video));
    return move_into_place(video, path_);
  }

 private:
  const std::string path_;
  const std::string folder_ = temporary_beside(path_);
  const std::string frames_path_ = folder_ + "/frames";
  SignalCleanup cleanup_{folder_};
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
  if (folder.empty()) return {};
  const auto names = drawn_videos(*this);
  HYPS_CHECK(check_outputs(names, files));
  for (const std::string& name : names) HYPS_CHECK(check_derived_output(name, is_drawn_video));
  return {};
}

Status VideoEvents::print(const Cli& cli, client::Client& client,
                          const std::vector<std::string>& frames,
                          std::vector<ImageResult>& results) const {
  std::optional<Frames> images;  // A recheck needs them again.
  if (!rules.recheck.empty()) images.emplace(files, fps);
  using Kind = ImageResult::Kind;
  CameraEvents events;
  for (std::size_t i = 0; i < results.size();) {
    // A video's frames are named "clip.mp4#1" and so on.
    const std::string video = files.size() > 1 ? frames[i].substr(0, frames[i].rfind('#')) : "";
    const auto earlier = std::ssize(events);
    tracking::Pipeline pipeline({rules});
    pipeline.rechecks().set_labels(labels);
    double time_s = 0;
    // The video stands still during a recheck.
    const auto add = [&](CameraEvents more) {
      for (;; more = pipeline.release(time_s)) {
        for (CameraEvent& event : more) {
          event.jpeg = {};
          events.emplace_back(std::move(event)).video = video;
        }
        const auto& request = pipeline.rechecks().request(time_s);
        if (!request) return;
        const auto result = run_recheck(client, *this, *request);
        if (!result) fmt::print(stderr, "--recheck: {}\n", printable(result.error().message));
        if (!result && result.error().kind == ErrorKind::disconnected) {
          pipeline.rechecks().set_problem(result.error().message);
        }
        pipeline.rechecks().take_result(result);
      }
    };
    do {
      ImageResult& result = results[i];
      const auto image = images ? images->next() : std::nullopt;
      if (result.is(Kind::boxes) || result.is(Kind::classes)) {
        time_s = result.times.time_s.value_or(0);
        add(pipeline.update(result, {time_s}, image && image->data ? *image->data : Blob()));
        result = pipeline.tracked();
      } else if (result.job) {
        return invalid("--events needs a detector or a classifier");
      }
    } while (++i < results.size() && results[i].times.time_s && !frames[i].ends_with("#1"));
    add(pipeline.finish(time_s));
    sort_by_time(std::span(events).subspan(earlier));
  }
  for (std::size_t i = 0; i < events.size(); ++i) {
    events[i].id = std::to_string(i + 1);
    if (cli.json()) fmt::print("{}\n", to_json_text(events[i]));
  }
  if (!cli.json()) fmt::print("{}", event_table(events));
  return {};
}

Status VideoEvents::draw(const std::vector<ImageResult>& results) const {
  const auto names = drawn_videos(*this);
  std::optional<VideoWriter> writer;
  std::size_t file = 0;
  Frames frames(files, fps);
  for (const ImageResult& result : results) {
    const auto frame = frames.next();
    if (!frame || !frame->data) continue;
    const bool is_new = std::exchange(file, frame->file) != frame->file;
    if (writer && is_new) HYPS_CHECK(writer->finish());
    if (!writer || is_new) writer.emplace(names[frame->file]);
    HYPS_TRY(const std::string jpeg,
             drawn(*frame->data, tracks_in(result, rules), region_marks(rules, result)));
    writer->add(jpeg, result.times.time_s.value_or(0));
  }
  return writer ? writer->finish() : Status();
}

}  // namespace hyps::cli

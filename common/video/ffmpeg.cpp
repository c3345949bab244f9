#include "common/video/ffmpeg.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps::video {
namespace {

constexpr int kSnapshotsPerProcess = 1000;
// In a stream with B-frames, a decoder holds a key frame back until this many more have arrived.
constexpr int kMaxReorderedFrames = 3;

std::string playlist_of(const Source& source) {
  std::string entry = "file '";
  for (const char c : source.url) entry += c == '\'' ? std::string("'\\''") : std::string(1, c);
  // To copy a stream, ffmpeg must know the frames' size, which may take until the next key frame.
  entry += fmt::format("'\noption analyzeduration {}\noption fpsprobesize 0\n",
                       source.only_key_frames ? 10'000'000 : 500'000);
  if (source.kind == Kind::rtsp) {
    entry += "option rtsp_transport tcp\noption allowed_media_types video\n";
  }
  if (source.kind == Kind::http) entry += "option probesize 32\n";
  if (source.kind != Kind::snapshots) return entry;
  entry += fmt::format("duration {:.3f}\n", 1 / source.fps);
  std::string playlist;
  for (int i = 0; i < kSnapshotsPerProcess; ++i) playlist += entry;
  return playlist;
}

// FrameParser reads the printed numbers. 24 is the log level of warnings.
std::string selection_of(const Source& source) {
  std::string is_wanted = source.only_key_frames ? "key" : "1";
  if (source.fps > 0 && source.kind != Kind::snapshots) {
    // Unlike the fps filter, this neither delays nor duplicates frames.
    is_wanted += fmt::format("*not(eq(floor(t*{0}),floor(prev_selected_t*{0})))", source.fps);
  }
  if (!source.is_live) return is_wanted;
  return fmt::format("if(key,print(-1-n,24));if({},print(abs(t),24);1)", is_wanted);
}

std::string filters_of(const Source& source) {
  std::string filters = "settb=1/1000,";
  // An MJPEG stream has no timestamps.
  if (source.kind == Kind::http) filters += "setpts=(RTCTIME-RTCSTART)/1000,";
  filters += "select='" + selection_of(source) + "',";
  if (source.max_side > 0) {
    filters += fmt::format(
        "scale='min(iw,{0})':'min(ih,{0})':force_original_aspect_ratio=decrease:flags=bilinear,",
        source.max_side);
  }
  if (source.rotation == 90) filters += "transpose=clock,";
  if (source.rotation == 180) filters += "hflip,vflip,";
  if (source.rotation == 270) filters += "transpose=cclock,";
  // The output needs rising timestamps at any frame rate.
  return filters + "format=yuv420p|yuvj420p,setpts=N*100000";
}

}  // namespace

Result<Kind> kind_of(const std::string& url) {
  if (printable(url) != url) return invalid("the address contains control characters");
  if (url.starts_with("rtsp://") || url.starts_with("rtsps://")) return Kind::rtsp;
  if (url.starts_with("http://") || url.starts_with("https://")) return Kind::http;
  if (url.starts_with("/dev/video") || url.starts_with("/dev/v4l/")) return Kind::device;
  if (url.starts_with('/')) return Kind::file;
  return invalid(
      "the address must be an rtsp:// or http:// URL, a device such as /dev/video0, or a video "
      "file");
}

Command command_for(const Source& source) {
  Command command;
  const auto add = [&](const std::string& options, const std::string& last = {}) {
    for (const std::string& word : split(options, ' ')) command.stages.back().push_back(word);
    if (!last.empty()) command.stages.back().push_back(last);
  };
  const auto add_stage = [&] {
    command.stages.emplace_back();
    add("ffmpeg -nostdin -nostats -hide_banner -filter_threads 1 -threads 1 -loglevel",
        source.is_live ? "warning" : "info");
  };
  add_stage();
  if (source.only_reference_frames) add("-skip_frame noref");
  if (source.kind == Kind::device) {
    add("-f v4l2 -i", source.url);
  } else if (source.kind == Kind::file) {
    add(source.is_live ? "-re -stream_loop -1" : "-xerror");
    // Other formats could render text files or follow playlists.
    add("-format_whitelist mov,matroska,avi,mpegts,mpeg,flv,h264,hevc -i", "file:" + source.url);
  } else {
    if (source.kind == Kind::snapshots) add("-re");
    add("-probesize 32 -fpsprobesize 0 -f concat -safe 0 -auto_convert 0 -protocol_whitelist "
        "pipe,rtsp,rtsps,rtp,http,https,tcp,tls -i pipe:0");
    command.input = playlist_of(source);
  }
  if (source.only_key_frames) {
    // The first frame of an RTSP session can lack a timestamp, which the muxer would refuse.
    add("-map 0:v:0 -c copy -flush_packets 1 -bsf:v",
        fmt::format("noise=amount=0:drop='if(key,st(0,n));gt(n-ld(0),{})',"
                    "setts=pts='max(PTS,max(DTS,0))'",
                    kMaxReorderedFrames));
    add("-f nut pipe:1");
    add_stage();
    add("-probesize 32 -fpsprobesize 0 -f nut -i pipe:0");
  }
  add("-map 0:v:0 -fps_mode passthrough -vf", filters_of(source));
  add("-threads 1 -flush_packets 1 -f yuv4mpegpipe pipe:1");
  return command;
}

std::string redacted(const std::string& url) {
  const std::size_t scheme = url.find("://");
  if (scheme == std::string::npos) return url;
  std::string rest = url.substr(scheme + 3);
  const std::size_t path = rest.find_first_of("/?#");
  const std::size_t at = rest.rfind('@');
  if (at != std::string::npos && at > path) return url.substr(0, scheme + 3) + "…";  // Ambiguous.
  rest = rest.substr(0, path).substr(at + 1);
  return url.substr(0, scheme + 3) + rest + (path == std::string::npos ? "" : "/…");
}

std::string diagnose(const std::string& log, bool had_frames) {
  const auto says = [&](std::initializer_list<const char*> phrases) {
    return std::ranges::any_of(phrases,
                               [&](auto one) { return log.find(one) != std::string::npos; });
  };
  if (says({"401 Unauthorized", "403 Forbidden"})) {
    return "the camera refused the user name or password; percent-encode special characters";
  }
  if (says({"404 Not Found"})) return "the camera has no stream at this path";
  if (says({"Connection refused"})) {
    return "the connection was refused; the camera is restarting, or the port is wrong";
  }
  if (says({"Failed to resolve"})) return "the camera's host name is unknown";
  if (says({"No route to host", "unreachable", "timed out"})) {
    return "the camera is unreachable; check its power and address";
  }
  if (says({"No such file", "No such device"})) return "the file or device does not exist";
  if (says({"Permission denied"})) return "permission to read the file or device is missing";
  if (says({"resource busy"})) return "another program is using the device";
  if (says({"Unrecognized option"})) return "ffmpeg is too old; install version 5.1 or later";
  if (had_frames) return "the stream ended unexpectedly";
  return "ffmpeg found no video that it can read; run ffprobe on the source for details";
}

std::size_t expected_frames(const std::string& log, double fps) {
  const std::size_t duration = log.find("Duration: ");
  const std::size_t rate = log.find(" fps,", duration);
  double hours = 0;
  double minutes = 0;
  double seconds = 0;
  if (rate == std::string::npos ||
      std::sscanf(&log[duration], "Duration: %lf:%lf:%lf", &hours, &minutes, &seconds) != 3) {
    return 0;
  }
  const double own = std::strtod(&log[log.rfind(' ', rate - 1)], nullptr);
  return static_cast<std::size_t>(
      std::llround((hours * 3600 + minutes * 60 + seconds) * (fps > 0 ? std::min(fps, own) : own)));
}

}  // namespace hyps::video

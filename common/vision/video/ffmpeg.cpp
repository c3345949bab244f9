#include "common/vision/video/ffmpeg.hpp"

#include <fmt/format.h>

#include <cmath>

#include "common/base/text.hpp"

namespace hyps::video {
namespace {

constexpr int kSnapshotsPerProcess = 1000;
// In a stream with B-frames, a decoder holds a key frame back until this many more have arrived.
constexpr int kMaxReorderedFrames = 3;
// ffmpeg 7 reads a packet first, and then waits until it is due. This entry, a PGM header that
// every decoder rejects, takes the wait, so that the next snapshot is fetched after it.
constexpr const char* kPause = "file 'data:image/pgm;base64,UDUKMSAxCjI1NQo='\nduration 0\n";

bool is_http(const Source& source) {
  return source.kind == Kind::http || source.kind == Kind::snapshots;
}

std::string playlist_of(const Source& source) {
  std::string entry = "file '";
  for (const char c : source.url) entry += c == '\'' ? std::string("'\\''") : std::string(1, c);
  // In a name that ends in .jpg, ffmpeg takes "%40d" for a frame number. It sends no fragment.
  if (is_http(source) && source.url.find('%') != std::string::npos) entry += '#';
  // To copy a stream, ffmpeg must know the frames' size, which may take until the next key frame.
  entry += fmt::format("'\noption analyzeduration {}\noption fpsprobesize 0\n",
                       source.only_key_frames ? 10'000'000 : 500'000);
  if (source.kind == Kind::rtsp) {
    entry += "option rtsp_flags prefer_tcp\noption allowed_media_types video\n";
  }
  if (source.kind == Kind::http) entry += "option probesize 32\n";
  if (source.kind != Kind::snapshots) return entry;
  entry += fmt::format("duration {:.3f}\n{}", 1 / source.fps, kPause);
  std::string playlist;
  for (int i = 0; i < kSnapshotsPerProcess; ++i) playlist += entry;
  return playlist;
}

const char* protocols_of(const Source& source) {
  if (source.kind == Kind::socket) return "pipe,tcp,udp";
  if (source.kind == Kind::rtsp) return "pipe,rtsp,rtsps,rtp,tcp,udp,tls,httpproxy";
  return "pipe,data,rtsp,rtsps,rtp,http,https,tcp,tls,httpproxy";
}

// Unlike the fps filter, these expressions neither delay nor duplicate frames.
std::string is_due(const Source& source) {
  if (source.fps <= 0 || source.kind == Kind::snapshots) return "1";
  if (!source.is_live) {
    return fmt::format("not(eq(floor(t*{0}),floor(prev_selected_t*{0})))", source.fps);
  }
  // Cameras' timestamps can be stuck or wrongly scaled, so this uses our clock. In periods, 0 holds
  // the time, and 1 when the next frame is due. A frame may be half a period late without delaying
  // the next one, and a clock that is set back delays none.
  return fmt::format(
      "st(0,time(0)*{});"
      "if(not(between(ld(1)-ld(0),0,1)),st(1,clip(ld(1)+1,ld(0)+0.5,ld(0)+1));1)",
      source.fps);
}

// Makes the pixels square by changing the width, as players do, and then fits the frame in
// `max_side`. The filter passes on a frame that needs no change.
std::string scaling_of(const Source& source) {
  const std::string width = "iw*clip(sar,1/4,4)";
  const std::string factor =
      source.max_side > 0 ? fmt::format("min(1,{}/max({},ih))", source.max_side, width) : "1";
  return fmt::format("scale='max(1,round({0}*{1}))':'max(1,round(ih*{1}))':flags=bilinear", width,
                     factor);
}

// A file can be decoded ahead, so the decoder may skip frames itself. It must, because ffmpeg 5
// closes a bitstream filter for good when the file starts again.
bool skips_in_decoder(const Source& source) {
  return source.only_key_frames && source.kind == Kind::file;
}

// FrameParser reads what `print` and `showinfo` write to the log. 32 is the log level "info".
std::string filters_of(const Source& source) {
  std::string filters =
      fmt::format("settb=1/1000,select='if(key,print(-1,32),{});if({},{})',{},",
                  source.is_live ? "0" : "print(-2,32)", source.only_key_frames ? "key" : "1",
                  is_due(source), scaling_of(source));
  if (skips_in_decoder(source) && source.is_live) filters.insert(0, "realtime=limit=600,");
  if (source.rotation == 90) filters += "transpose=clock,";
  if (source.rotation == 180) filters += "hflip,vflip,";
  if (source.rotation == 270) filters += "transpose=cclock,";
  return filters + "format=yuv420p|yuvj420p,sidedata=delete,showinfo=checksum=0";
}

}  // namespace

bool checks_certificate(const Source& source) {
  return tls_endpoint(source.url) && source.certificate != kAnyCertificate;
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
        source.logs_headers ? "repeat+level+trace" : "repeat+level+info");
  };
  add_stage();
  if (!source.is_live) add("-debug_ts");  // For DamageTracker.
  if (source.only_reference_frames) add("-skip_frame noref");
  if (source.kind == Kind::device) {
    if (source.asks_for_mjpeg) {  // The driver chooses the nearest size and rate that it has.
      add(fmt::format("-input_format mjpeg -video_size {}x{} -framerate {}", source.max_side,
                      source.max_side * 9 / 16, std::ceil(source.fps)));
    }
    add("-f v4l2 -i", source.url);
  } else if (source.kind == Kind::file) {
    if (skips_in_decoder(source)) add("-skip_frame nokey");
    if (source.is_live) add(skips_in_decoder(source) ? "-stream_loop -1" : "-re -stream_loop -1");
    add(fmt::format("-format_whitelist {} -i", kFileFormats), "file:" + source.url);
  } else {
    if (source.kind == Kind::snapshots) add("-re");
    add("-probesize 32 -fpsprobesize 0 -f concat -safe 0 -auto_convert 0 -protocol_whitelist",
        protocols_of(source));
    add("-i pipe:0");
    command.input = playlist_of(source);
  }
  const char* only_video = "-map 0:v:0 -map_metadata -1 -map_chapters -1";
  if (source.only_key_frames && !skips_in_decoder(source)) {
    add(only_video);
    // The first frame of an RTSP session can lack a timestamp, which the muxer would refuse.
    add("-c copy -flush_packets 1 -bsf:v",
        fmt::format("noise=amount=0:drop='if(key,st(0,n));gt(n-ld(0),{})',"
                    "setts=pts='max(PTS,max(DTS,0))'",
                    kMaxReorderedFrames));
    add("-f nut pipe:1");
    add_stage();
    add("-probesize 32 -fpsprobesize 0 -f nut -i pipe:0");
  }
  add(only_video);
  add("-fps_mode passthrough -noautoscale -vf", filters_of(source));
  add("-threads 1 -avioflags direct -flush_packets 1 -f rawvideo pipe:1");
  return command;
}

}  // namespace hyps::video

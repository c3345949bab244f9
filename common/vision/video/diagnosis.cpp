#include "common/vision/video/diagnosis.hpp"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "common/base/text.hpp"

namespace hyps::video {
namespace {

bool says(const Ending& ending, std::initializer_list<const char*> phrases) {
  return std::ranges::any_of(
      phrases, [&](const char* one) { return ending.log.find(one) != std::string::npos; });
}

// ffmpeg answers only the last digest challenge, and only with MD5.
bool demands_sha_digest(const Ending& ending) {
  const std::string log = lower_case(ending.log);
  const std::size_t challenge = log.rfind("www-authenticate: digest");
  return log.find("sha-", log.find("algorithm=", challenge)) < log.find('\n', challenge);
}

bool has_doubled_slash(const std::string& url) {
  const std::size_t path = url.find("://") + 3;
  return url.find("//", path) < url.find_first_of("?#", path);
}

std::optional<std::string> diagnose_network(const Source& source, const Ending& ending) {
  if (says(ending, {"Connection refused"})) {
    return "the connection was refused; the camera is restarting, or the port is wrong";
  }
  if (says(ending, {"Failed to resolve"})) {
    return has_late_at_sign(source.url)
               ? "the host name is unknown; if the user name or password contains /, ? or #, write "
                 "these as %2F, %3F and %23"
               : "the camera's host name is unknown";
  }
  if (says(ending, {"No route to host", "unreachable", "timed out"})) {
    return "the camera is unreachable; check its power and address";
  }
  if (says(ending, {"Address already in use"})) return "another program is using this UDP port";
  if (says(ending, {"Port missing"})) return "the address needs a port, as in tcp://CAMERA:8888";
  if (says(ending, {"401 Unauthorized", "403 Forbidden"})) {
    return demands_sha_digest(ending)
               ? "the camera demands a SHA-256 digest, which ffmpeg cannot compute; set its digest "
                 "algorithm to MD5"
               : "the camera refused the user name or password; percent-encode special characters";
  }
  if (ending.frames == 0 && has_doubled_slash(source.url)) {
    return "the camera sent no video, and the address has a doubled slash in its path; remove one";
  }
  if (says(ending, {"404 Not Found"})) return "the camera has no stream at this path";
  if (says(ending, {"Server returned"})) {
    return "the camera replied with an error; check the path, and how many clients it allows";
  }
  return std::nullopt;
}

std::optional<std::string> diagnose_file_or_device(const Source& source, const Ending& ending) {
  const bool is_missing = says(ending, {"No such file", "No such device"});
  const bool is_forbidden = says(ending, {"Permission denied"});
  // deploy/package/units.cmake and service.in hide these.
  for (const std::string folder :
       {"/home", "/root", "/tmp", "/var/tmp", "/media", "/mnt", "/srv"}) {
    if (source.is_sandboxed && (is_missing || is_forbidden) &&
        source.url.starts_with(folder + "/")) {
      return "the packaged gateway cannot read " + folder + "; move the file to /opt";
    }
  }
  if (is_missing) {
    return source.is_live ? "the file or device does not exist where the gateway runs"
                          : "the file does not exist";
  }
  if (is_forbidden) return "permission to read the file or device is missing";
  if (says(ending, {"resource busy"})) return "another program is using the device";
  if (source.kind != Kind::device || ending.frames > 0) return std::nullopt;
  if (says(ending, {"No space left on device"})) {
    return "the USB bus has too little bandwidth; lower --size, or use another port";
  }
  if (says(ending, {"ioctl(VIDIOC_", "Not a video capture device", "find a proper format"})) {
    return "the device delivers no usable video; serve a Raspberry Pi camera module with "
           "rpicam-vid and add its tcp:// address (docs/camera.md), or try a USB camera's other "
           "/dev/video devices";
  }
  return std::nullopt;
}

}  // namespace

std::optional<Source> next_attempt(Source source, const Ending& ending) {
  if (!ending.tls_problem.empty()) return std::nullopt;
  const bool is_snapshot = source.kind == Kind::http && ending.frames == 1;
  const bool is_playlist_done = source.kind == Kind::snapshots && ending.frames > 1;
  if (!ending.has_failed && (is_snapshot || is_playlist_done)) {
    source.kind = Kind::snapshots;
  } else if (source.asks_for_mjpeg && ending.frames == 0) {
    source.asks_for_mjpeg = false;
  } else if (!source.logs_headers && says(ending, {"401 Unauthorized"})) {
    source.logs_headers = true;  // Only they tell a wrong password from an unsupported digest.
  } else {
    return std::nullopt;
  }
  return source;
}

std::string diagnose(const Source& source, const Ending& ending) {
  if (!ending.tls_problem.empty()) return ending.tls_problem;
  if (says(ending, {"Unrecognized option"}))
    return "ffmpeg is too old; install version 5.1 or later";
  const bool is_path = source.kind == Kind::file || source.kind == Kind::device;
  return (is_path ? diagnose_file_or_device(source, ending) : diagnose_network(source, ending))
      .value_or(ending.frames > 0
                    ? "the stream ended unexpectedly"
                    : "ffmpeg found no video that it can read; run ffprobe on the source for "
                      "details");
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

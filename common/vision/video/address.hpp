// What kind of source an address or a file is. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace hyps::video {

// A `socket` is a bare stream over TCP or UDP.
enum class Kind : std::uint8_t { rtsp, http, snapshots, socket, device, file, mqtt };
// The camera publishes its images itself, so there is nothing to decode.
inline constexpr const char* kMqttAddress = "mqtt";

// Never returns `snapshots`: only its behaviour tells such a URL from a stream. Errors: invalid.
Result<Kind> kind_of(const std::string& url);

// Whether the address leads to a different source on each machine.
bool is_local(const std::string& url);

struct Endpoint {
  std::string host;
  int port = 0;
  bool operator==(const Endpoint&) const = default;
};
// The server of an https or rtsps URL.
std::optional<Endpoint> tls_endpoint(const std::string& url);

// A camera's certificate is pinned by its SHA-256 fingerprint, or by one of these words.
inline constexpr const char* kTrustedCertificate = "trusted";  // By the system's authorities.
inline constexpr const char* kAnyCertificate = "any";
bool is_fingerprint(const std::string& pin);

// Hides everything but the scheme, host and port, because paths and queries hold passwords too.
std::string redacted(const std::string& url);

// Whether an @ follows the first /, ? or #, as it does if a password contains one of these.
bool has_late_at_sign(const std::string& url);
// Refuses a URL whose password has evidently been cut by such a character. Errors: invalid.
Status check_password(const std::string& url);

// ffmpeg's names of the formats that a file may have. Others could render text files or follow
// playlists.
inline constexpr const char* kFileFormats =
    "mov,matroska,avi,mpegts,mpeg,flv,asf,ogg,mxf,dv,dhav,h264,hevc,mpegvideo,m4v";
// Whether the first two kilobytes of a file are in one of them. It is also true for a HEIC image.
bool looks_like_video(std::string_view head);

}  // namespace hyps::video

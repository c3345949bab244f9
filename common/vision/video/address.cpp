#include "common/vision/video/address.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <utility>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps::video {
namespace {

// The text between "://" and the first /, ? or #.
std::string authority_of(const std::string& url) {
  const std::size_t begin = url.find("://") + 3;
  return url.substr(begin, url.find_first_of("/?#", begin) - begin);
}

std::string host_and_port_of(const std::string& url) {
  const std::string authority = authority_of(url);
  return authority.substr(authority.rfind('@') + 1);
}

// A recorder may cut a transport stream anywhere, so its first packet can be incomplete.
bool is_transport_stream(std::string_view head) {
  for (const std::size_t packet_bytes : {188U, 192U}) {  // Camcorders add a timestamp.
    for (std::size_t first = 0; first < packet_bytes; ++first) {
      std::set<std::string_view> headers;
      std::size_t at = first;
      for (; at + 4 <= head.size() && head[at] == 'G'; at += packet_bytes) {
        headers.insert(head.substr(at, 4));
      }
      // Packets are numbered, unlike the values of a plain image in base64.
      if (at >= first + 5 * packet_bytes && headers.size() > 1) return true;
    }
  }
  return false;
}

}  // namespace

Result<Kind> kind_of(const std::string& url) {
  if (printable(url) != url) return invalid("the address contains control characters");
  if (url.starts_with("rtsp://") || url.starts_with("rtsps://")) return Kind::rtsp;
  if (url.starts_with("http://") || url.starts_with("https://")) return Kind::http;
  if (url.starts_with("tcp://") || url.starts_with("udp://")) return Kind::socket;
  if (url.starts_with("/dev/video") || url.starts_with("/dev/v4l/")) return Kind::device;
  if (url == kMqttAddress) return Kind::mqtt;
  if (url.starts_with('/')) return Kind::file;
  return invalid(
      "the address must be an rtsp://, http://, tcp:// or udp:// URL, a device such as "
      "/dev/video0, a video file, or the word mqtt");
}

bool is_local(const std::string& url) {
  return std::ranges::any_of(std::array{"/", "udp://", "tcp://127.", "tcp://localhost:"},
                             [&](const char* prefix) { return url.starts_with(prefix); });
}

std::optional<Endpoint> tls_endpoint(const std::string& url) {
  const bool is_https = url.starts_with("https://");
  if (!is_https && !url.starts_with("rtsps://")) return std::nullopt;
  Endpoint server{lower_case(host_and_port_of(url)), is_https ? 443 : 322};
  std::string& host = server.host;
  if (const std::size_t colon = host.rfind(':'); colon != host.npos && !host.ends_with(']')) {
    std::from_chars(host.data() + colon + 1, host.data() + host.size(), server.port);
    host.erase(colon);
  }
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  return server;
}

bool is_fingerprint(const std::string& pin) {
  return pin.size() == 64 && pin.find_first_not_of("0123456789abcdef") == std::string::npos;
}

std::string redacted(const std::string& url) {
  const std::size_t scheme = url.find("://");
  if (scheme == std::string::npos) return url;
  const std::string prefix = url.substr(0, scheme + 3);
  if (has_late_at_sign(url)) return prefix + "…";
  const bool has_path = url.size() > prefix.size() + authority_of(url).size();
  return prefix + host_and_port_of(url) + (has_path ? "/…" : "");
}

bool has_late_at_sign(const std::string& url) {
  const std::size_t scheme = url.find("://");
  return scheme != std::string::npos &&
         url.find('@', url.find_first_of("/?#", scheme + 3)) != std::string::npos;
}

Status check_password(const std::string& url) {
  if (url.starts_with('/') || !has_late_at_sign(url)) return {};
  const std::string host = host_and_port_of(url);
  const std::size_t colon = host.rfind(':');
  if (colon == std::string::npos || host.ends_with(']')) return {};
  const std::string port = host.substr(colon + 1);
  if (!port.empty() && port.find_first_not_of("0123456789") == std::string::npos) return {};
  return invalid("the password contains /, ? or #; write these as %2F, %3F and %23");
}

bool looks_like_video(std::string_view head) {
  using namespace std::string_view_literals;
  constexpr std::array<std::pair<std::size_t, std::string_view>, 16> kSignatures{{
      {4, "ftyp"},  // MP4, and QuickTime, which can also begin with the next three.
      {4, "moov"},
      {4, "mdat"},
      {4, "wide"},
      {0, "\x1a\x45\xdf\xa3"},  // Matroska and WebM
      {8, "AVI "},
      {0, "FLV\x01"},
      {0, "\x30\x26\xb2\x75"},  // ASF
      {0, "OggS"},
      {0, "\x06\x0e\x2b\x34"},  // MXF
      {0, "\x1f\x07\0"sv},      // DV
      {0, "DHAV"},              // Dahua's recorders write this and the next.
      {0, "DAHUA"},
      {0, "IMKH"},        // Hikvision's header of an MPEG program stream
      {0, "\0\0\1"sv},    // MPEG program streams, and bare MPEG video
      {0, "\0\0\0\1"sv},  // Bare H.264 and H.265
  }};
  return is_transport_stream(head) || std::ranges::any_of(kSignatures, [&](const auto& one) {
           return head.substr(std::min(one.first, head.size())).starts_with(one.second);
         });
}

}  // namespace hyps::video

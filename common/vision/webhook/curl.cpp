#include "common/vision/webhook/curl.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>
#include <nlohmann/json.hpp>

#include "common/base/child_process.hpp"
#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/priority.hpp"
#include "common/base/text.hpp"

namespace hyps::webhook {
namespace {

// curl's own messages can quote the URL, which is a secret.
std::string reason_of_curl(int code) {
  switch (code) {
    case 6:
      return "the host name is unknown";
    case 7:
      return "the server refuses the connection";
    case 28:
      return "the server does not reply";
    case 60:
      return "the server's certificate is not trusted";
    default:
      return fmt::format("curl ends with code {}", code);
  }
}

std::string config_with(const std::string& url) {
  std::string config = "url = \"";
  for (const char c : url) config += c == '"' || c == '\\' ? std::string{'\\', c} : std::string{c};
  return config + "\"\n";
}

// What the server says, without any part of the URL. A web page says nothing useful.
std::string reason_in(std::string reply, std::string url) {
  constexpr std::size_t kMaxBytes = 100;
  const nlohmann::json json = parse_json_or_discard(reply);
  for (const char* key : {"message", "error", "description", "errorDescription"}) {
    if (json.contains(key) && json[key].is_string()) reply = json[key];
  }
  if (reply.starts_with('<')) return {};
  std::ranges::replace_if(
      url, [](unsigned char c) { return std::isalnum(c) == 0; }, ' ');
  std::vector<std::string> parts = split(url, ' ');
  std::ranges::sort(parts, std::greater(), &std::string::size);
  for (const std::string& part : parts) {
    if (part.size() < 3 || part == "chat" || part == "token" || part == "message") continue;
    for (std::size_t at = 0; (at = reply.find(part, at)) != std::string::npos;)
      reply.replace(at, part.size(), "…");
  }
  reply = reply.substr(0, std::min(reply.find_first_of("\r\n"), kMaxBytes));
  return reply.empty() ? "" : ": " + printable(reply);
}

}  // namespace

// A child inherits three descriptors, and its command line is public. So the URL comes on standard
// input, and the body is the file behind standard error, to which a silent curl writes nothing.
Status send(const Post& post, const std::stop_token& stop) {
  constexpr off_t kMaxReplyBytes = 1 << 20;
  const auto curl = find_program("curl");
  if (!curl) return Error{ErrorKind::io, "curl is missing; run `sudo apt install curl`"};
  std::vector<std::string> words{*curl,           "--disable",    "--silent",   "--globoff",
                                 "--proto",       "=http,https",  "--max-time", "20",
                                 "--write-out",   "%{http_code}", "--config",   "-",
                                 "--data-binary", "@/dev/stderr", "--header",   "Expect:"};
  for (const std::string& header : post.headers) words.insert(words.end(), {"--header", header});
  const Descriptor config = Descriptor::in_memory(config_with(post.url));
  const Descriptor output = Descriptor::in_memory();
  const Descriptor body = Descriptor::in_memory(post.body.text());
  HYPS_TRY(auto child,
           ChildProcess::start({.words = std::move(words),
                                .streams = {config.number(), output.number(), body.number()},
                                .niceness = kInferenceNiceness,
                                .has_own_group = true}));
  std::optional<ChildProcess::Exit> exit;
  while (!exit && !stop.stop_requested()) {
    if (::lseek(output.number(), 0, SEEK_CUR) > kMaxReplyBytes)
      return invalid("the server's reply is too long");
    exit = child.wait(Milliseconds(100));
  }
  if (!exit) return Error{ErrorKind::io, "the gateway stops"};
  const long status = std::strtol(output.tail(3).c_str(), nullptr, 10);
  // A server may refuse a large body by closing the connection.
  const bool was_reset = exit->code == 55 || exit->code == 56;
  if (exit->code != 0 && status < 400)
    return Error{was_reset && post.without_picture ? ErrorKind::invalid : ErrorKind::disconnected,
                 reason_of_curl(exit->code)};
  if (status / 100 == 2) return {};
  const std::string reply = output.tail(kMaxReplyBytes);
  const bool may_pass = status >= 500 || status == 408 || status == 429;
  return Error{may_pass ? ErrorKind::overloaded : ErrorKind::invalid,
               fmt::format("the server replies with status {}{}", status,
                           reason_in(reply.substr(0, std::min<std::size_t>(reply.size() - 3, 4096)),
                                     post.url))};
}

}  // namespace hyps::webhook

#include "common/vision/webhook/curl.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/cluster/http/client.hpp"

namespace hyps::webhook {
namespace {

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

Status send(const Post& post, const std::stop_token& stop) {
  constexpr std::size_t kMaxReplyBytes = 1U << 20U;
  const auto reads_on = [](const std::string& text) { return text.size() <= kMaxReplyBytes; };
  http::Client client;
  const std::stop_callback cancel(stop, [&client] { client.cancel(); });
  const auto reply = client.call({.method = http::Client::Method::post,
                                  .target = post.url,
                                  .headers = post.headers,
                                  .body = {post.body.text()},
                                  .max_reply_bytes = kMaxReplyBytes,
                                  .timeout = Milliseconds(20'000),
                                  .on_body = reads_on});
  // A server may refuse a large body by closing the connection.
  if (!reply && client.was_reset() && post.without_picture) return invalid(reply.error().message);
  if (!reply) return reply.error();
  const int status = reply->status;
  if (status / 100 == 2) return {};
  const bool may_pass = status >= 500 || status == 408 || status == 429;
  return Error{may_pass ? ErrorKind::overloaded : ErrorKind::invalid,
               fmt::format("the server replies with status {}{}", status,
                           reason_in(reply->text.substr(0, 4096), post.url))};
}

}  // namespace hyps::webhook

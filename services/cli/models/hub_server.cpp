#include "services/cli/models/hub_server.hpp"

#include <fmt/format.h>

#include <regex>
#include <thread>

#include "common/base/child_process.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps::cli {
namespace {

constexpr int kTooManyRequests = 429;

// How long the latest reply has asked this process to wait.
std::chrono::seconds& requested_pause() {
  static std::chrono::seconds pause{0};
  return pause;
}

bool is_switched_on(const char* variable) {
  const std::string value = lower_case(environment(variable));
  return value == "1" || value == "on" || value == "yes" || value == "true";
}

std::filesystem::path library_home() {
  const std::string cache = environment("XDG_CACHE_HOME", environment("HOME") + "/.cache");
  return environment("HF_HOME", cache + "/huggingface");
}

std::string hub_token() {
  constexpr std::size_t kMaxBytes = 4096;
  std::string token = environment("HF_TOKEN");
  if (token.empty() && !is_switched_on("HF_HUB_DISABLE_IMPLICIT_TOKEN")) {
    const std::string file = environment("HF_TOKEN_PATH", library_home() / "token");
    if (const auto saved = read_text_file(file, kMaxBytes)) token = *saved;
  }
  return token.erase(token.find_last_not_of(" \r\n") + 1);
}

std::chrono::seconds pause_in(http::Reply& reply) {
  std::smatch found;
  const std::string text = "t=" + reply.headers["retry-after"].substr(0, 100) + " " +
                           reply.headers["ratelimit"].substr(0, 100);
  const bool is_stated = std::regex_search(text, found, std::regex(R"(\bt=(\d{1,6}))"));
  return std::chrono::seconds(is_stated ? std::stoi(found[1]) : 0);
}

Error error_in(http::Reply& reply, bool has_token) {
  const std::string reason = printable(reply.headers["x-error-message"].substr(0, 300));
  const std::string what = fmt::format("the server replies with status {}{}", reply.status,
                                       reason.empty() ? "" : " (" + reason + ")");
  const std::string login =
      has_token ? "that your token has access to it" : "run `hf auth login` or set HF_TOKEN";
  if (reply.status == kTooManyRequests) {
    requested_pause() = pause_in(reply);
    return {ErrorKind::disconnected, what + ", which is its rate limit"};
  }
  if (reply.headers["x-error-code"] == "GatedRepo") {
    return {ErrorKind::not_found,
            fmt::format("{}; the model is gated, so accept its terms on its page, and {}{}", what,
                        has_token ? "check " : "", login)};
  }
  if (reply.status == 401 || reply.status == 403 || reply.status == 404) {
    return {ErrorKind::not_found, fmt::format("{}; check the name, and {}{}", what, login,
                                              has_token ? "" : " for a private model")};
  }
  return {ErrorKind::disconnected, what};
}

}  // namespace

bool is_hub_offline() { return is_switched_on("HF_HUB_OFFLINE"); }

std::filesystem::path library_cache() {
  return environment("HF_HUB_CACHE", library_home() / "hub");
}

Result<http::Reply> ask_server(http::Client::Call call) {
  std::string endpoint = environment("HF_ENDPOINT", "https://huggingface.co");
  if (endpoint.ends_with('/')) endpoint.pop_back();
  const std::string token = hub_token();
  if (printable(token) != token) return invalid("the token has a character that no token has");
  if (!token.empty()) call.headers = {"Authorization: Bearer " + token};
  call.target = endpoint + "/" + call.target;
  call.follows_redirects = true;
  http::Client client;
  auto reply = client.call(call);
  if (client.was_untrusted()) {
    return Error{ErrorKind::io, reply.error().message +
                                    "; check this machine's clock, or name your proxy's "
                                    "certificate authority in CURL_CA_BUNDLE"};
  }
  if (!reply) return reply;
  // The redirect describes a large file, whose storage may refuse all methods but GET.
  const bool is_described =
      call.method == http::Client::Method::head && reply->headers.contains("x-linked-size");
  if (reply->status < 400 || is_described) return reply;
  return error_in(*reply, !token.empty());
}

Result<http::Reply> with_retries(const std::function<Result<http::Reply>()>& attempt,
                                 const std::uint64_t& progress) {
  constexpr int kMaxFailures = 4;
  constexpr std::chrono::seconds kMaxPause{300};  // Hugging Face counts requests over this time.
  for (int failures = 0;;) {
    const std::uint64_t before = progress;
    auto reply = attempt();
    if (reply || reply.error().kind != ErrorKind::disconnected) return reply;
    failures = progress > before ? 0 : failures + 1;
    const std::chrono::seconds pause =
        std::max(std::exchange(requested_pause(), {}), std::chrono::seconds((1 << failures) / 2));
    if (failures > kMaxFailures || pause > kMaxPause)
      return Error{ErrorKind::io, reply.error().message + "; repeat the command, and it continues"};
    if (failures > 0)
      fmt::print(stderr, "{}; trying again in {} s\n", reply.error().message, pause.count());
    std::this_thread::sleep_for(pause);
  }
}

}  // namespace hyps::cli

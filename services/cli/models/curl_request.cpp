#include "services/cli/models/curl_request.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "common/base/child_process.hpp"
#include "common/base/printable.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {
namespace {

constexpr std::size_t kMaxReplyBytes = 16U << 20U;
constexpr int kCurlCannotWrite = 23;
constexpr int kCurlCannotResume = 33;

// Returns curl's output without the status code at its end.
Result<std::string> run_curl(
    const Request& request, const std::vector<std::string>& options,
    const std::function<void()>& while_waiting = [] {}) {
  const auto curl = find_program("curl");
  if (!curl) return Error{ErrorKind::io, "curl is missing; run `sudo apt install curl`"};
  const auto is_plain = [](unsigned char c) {
    return std::isgraph(c) != 0 && c != '"' && c != '\\';
  };
  if (!std::ranges::all_of(request.token, is_plain))
    return invalid("the token has a character that no token has");
  // A transfer that stalls for a minute is given up.
  std::vector<std::string> words{*curl,
                                 "--disable",
                                 "--silent",
                                 "--show-error",
                                 "--globoff",
                                 "--fail",
                                 "--location",
                                 "--proto",
                                 "=http,https",
                                 "--connect-timeout",
                                 "15",
                                 "--speed-limit",
                                 "1",
                                 "--speed-time",
                                 "60",
                                 "--write-out",
                                 "%{http_code}",
                                 "--config",
                                 "-",
                                 "--url",
                                 request.url};
  words.insert(words.end(), options.begin(), options.end());
  const Descriptor config = Descriptor::in_memory(
      request.token.empty() ? "" : "header = \"Authorization: Bearer " + request.token + "\"\n");
  const Descriptor output = Descriptor::in_memory();
  const Descriptor errors = Descriptor::in_memory();
  HYPS_TRY(auto child,
           ChildProcess::start({words, {config.number(), output.number(), errors.number()}}));
  std::optional<ChildProcess::Exit> exit;
  while (!(exit = child.wait(Milliseconds(200)))) while_waiting();
  std::string text = output.tail(kMaxReplyBytes);
  const long status = std::strtol(output.tail(3).c_str(), nullptr, 10);
  if (exit->code == 0) return text.erase(text.size() - std::min<std::size_t>(3, text.size()));
  if (status == 401 || status == 403 || status == 404)
    return Error{ErrorKind::not_found, fmt::format("the server replies with status {}", status)};
  const std::string why = errors.tail(300);
  const ErrorKind kind = exit->code == kCurlCannotWrite    ? ErrorKind::io
                         : exit->code == kCurlCannotResume ? ErrorKind::unsupported
                                                           : ErrorKind::disconnected;
  return Error{kind, printable(why.substr(0, why.find('\n')))};
}

}  // namespace

Result<std::string> get_text(const Request& request) {
  return run_curl(request, {"--max-filesize", std::to_string(kMaxReplyBytes)});
}

Result<std::string> get_headers(const Request& request) { return run_curl(request, {"--head"}); }

Status get_file(const Request& request, const std::filesystem::path& file, std::uint64_t bytes) {
  Progress progress("downloading");
  std::error_code ignored;
  const auto attempt = [&] {
    return run_curl(request, {"--continue-at", "-", "--output", file}, [&] {
      const std::uint64_t size = std::filesystem::file_size(file, ignored);
      if (!ignored) progress.show(std::min(size, bytes), bytes);
    });
  };
  auto done = attempt();
  if (!done && done.error().kind == ErrorKind::unsupported) {  // The server knows no ranges.
    std::filesystem::remove(file, ignored);
    done = attempt();
  }
  return done ? Status() : done.error();
}

}  // namespace hyps::cli

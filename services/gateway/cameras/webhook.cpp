#include "services/gateway/cameras/webhook.hpp"

#include <fmt/format.h>

#include <cstdlib>

#include "common/base/child_process.hpp"
#include "common/base/priority.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::gateway {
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

// A child inherits three descriptors, and its command line is public. So the URL comes on standard
// input, and the body is the file behind standard error, to which a silent curl writes nothing.
Status send_post(const std::string& url, const Post& post, const std::stop_token& stop) {
  const auto curl = find_program("curl");
  if (!curl) return Error{ErrorKind::io, "curl is missing; run `sudo apt install curl`"};
  std::vector<std::string> words{
      *curl,        "--disable", "--silent",      "--globoff",    "--proto",     "=http,https",
      "--max-time", "20",        "--output",      "/dev/null",    "--write-out", "%{http_code}",
      "--config",   "-",         "--data-binary", "@/dev/stderr", "--header",    "Expect:"};
  for (const std::string& header : post.headers) words.insert(words.end(), {"--header", header});
  const Descriptor config = Descriptor::in_memory(config_with(url));
  const Descriptor output = Descriptor::in_memory();
  const Descriptor body = Descriptor::in_memory(post.body.text());
  HYPS_TRY(auto child,
           ChildProcess::start({.words = std::move(words),
                                .streams = {config.number(), output.number(), body.number()},
                                .niceness = kInferenceNiceness,
                                .has_own_group = true}));
  std::optional<ChildProcess::Exit> exit;
  while (!exit && !stop.stop_requested()) exit = child.wait(Milliseconds(100));
  if (!exit) return Error{ErrorKind::io, "the gateway stops"};
  if (exit->code != 0) return Error{ErrorKind::disconnected, reason_of_curl(exit->code)};
  const long status = std::strtol(output.tail(3).c_str(), nullptr, 10);
  if (status / 100 == 2) return {};
  const bool may_pass = status >= 500 || status == 408 || status == 429;
  return Error{may_pass ? ErrorKind::overloaded : ErrorKind::invalid,
               fmt::format("the server replies with status {}", status)};
}

}  // namespace

Webhook::Webhook(std::string url)
    : url_(std::move(url)), thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Webhook::add(Post post) {
  const std::lock_guard lock(mutex_);
  queue_.push(std::move(post), runtime::now().steady);
  changed_.notify_all();
}

std::string Webhook::problem() const {
  const std::lock_guard lock(mutex_);
  return queue_.problem(runtime::now().steady);
}

void Webhook::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    std::optional<Post> post;
    changed_.wait_for(lock, stop, Milliseconds(1000), [&] {
      if (!post) post = queue_.next(runtime::now().steady);
      return post.has_value();
    });
    if (!post) continue;
    lock.unlock();
    const Status status = send_post(url_, *post, stop);
    lock.lock();
    queue_.finish(status, runtime::now().steady);
  }
}

}  // namespace hyps::gateway

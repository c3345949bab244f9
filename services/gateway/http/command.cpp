#include "services/gateway/http/command.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/child_process.hpp"
#include "common/base/priority.hpp"
#include "common/base/text.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxOutputBytes = 2000;

// The exit codes are those of `hyps --help`.
ErrorKind kind_of_exit_code(int code) {
  switch (code) {
    case 3:
      return ErrorKind::not_found;
    case 5:
      return ErrorKind::disconnected;
    case 6:
      return ErrorKind::overloaded;
    case 7:
      return ErrorKind::io;
    default:
      return ErrorKind::invalid;
  }
}

}  // namespace

Result<std::string> run_hyps(HypsCommand command) {
  std::error_code ignored;
  const auto program =
      std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("hyps");
  if (!find_program(program)) {
    return Error{ErrorKind::io, "the program hyps is missing; install it beside hyps-gateway"};
  }
  command.arguments.insert(command.arguments.begin(), program);
  if (const std::string path = environment("LD_LIBRARY_PATH"); !path.empty()) {
    // A relative or empty entry would load libraries from the uploaded files.
    auto folders = split(path, ':');
    std::erase_if(folders, [](const std::string& folder) {
      return !folder.starts_with('/') || folder.find(';') != std::string::npos;
    });
    command.environment.push_back(fmt::format("LD_LIBRARY_PATH={}", fmt::join(folders, ":")));
  }
  // Without it, the command would read further brokers from /tmp, which anyone can write.
  command.environment.emplace_back("HOME=/nonexistent");

  const Descriptor input = Descriptor::in_memory();
  const Descriptor output = Descriptor::in_memory();
  HYPS_TRY(auto child,
           ChildProcess::start({.words = std::move(command.arguments),
                                .streams = {input.number(), output.number(), output.number()},
                                .environment = std::move(command.environment),
                                .folder = command.folder,
                                .niceness = kInferenceNiceness,
                                .is_expendable = true}));
  const Milliseconds deadline = runtime::now().steady + command.timeout;
  std::optional<ChildProcess::Exit> exit;
  while (!exit && runtime::now().steady < deadline && !runtime::stop_requested()) {
    exit = child.wait(Milliseconds(100));
  }
  const std::string text = output.tail(kMaxOutputBytes);  // An error is at the end.
  if (exit && exit->code == 0) return text;
  if (exit && exit->signal == 0) return Error{kind_of_exit_code(exit->code), text};
  return Error{ErrorKind::io,
               fmt::format("the command {}; run it on a PC instead",
                           exit ? "was killed, probably for lack of memory on the gateway"
                                : "did not finish in time, and may have taken effect")};
}

}  // namespace hyps::gateway

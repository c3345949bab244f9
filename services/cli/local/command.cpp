#include "services/cli/local/command.hpp"

#include <fmt/format.h>

#include "common/base/child_process.hpp"

namespace hyps::cli {

Result<std::string> run_command(const std::vector<std::string>& command, Milliseconds timeout) {
  constexpr std::size_t kMaxOutput = 1U << 20U;
  const Descriptor output = Descriptor::in_memory();
  const Descriptor errors = Descriptor::in_memory();
  HYPS_TRY(auto child, ChildProcess::start({command, {0, output.number(), errors.number()}}));
  const auto exit = child.wait(timeout);
  if (!exit) {
    return Error{ErrorKind::io,
                 fmt::format("{} did not end within {} s", command[0], timeout.count() / 1000)};
  }
  if (exit->code == 0) return output.tail(kMaxOutput);
  const std::string text = errors.tail(kMaxOutput);
  return Error{ErrorKind::io,
               fmt::format("{} {}: {}", command[0], command[1], text.substr(0, text.find('\n')))};
}

}  // namespace hyps::cli

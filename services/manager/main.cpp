// hyps-manager: wiring only.
#include <fmt/format.h>

#include <atomic>
#include <random>
#include <thread>

#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/service/links.hpp"
#include "common/cluster/service/program.hpp"
#include "services/group/member.hpp"
#include "services/manager/options.hpp"
#include "services/manager/shell.hpp"

namespace {

using namespace hyps;

group::MemberOptions member_options(const manager::Options& options) {
  group::MemberOptions member;
  member.id = options.parent_id;
  member.safe_zone = options.parent_zone == "safe";
  member.parent = options.parent;
  member.manager = options.id;
  member.own = options.broker;
  member.cache_folder = std::filesystem::path(options.cache_dir) / "parent";
  member.cache_bytes = static_cast<std::uint64_t>(options.cache_bytes);
  member.times.settle = Milliseconds(options.settle_ms);
  return member;
}

Status serve(const manager::Options& options) {
  service::prepare_process("manager " + options.id, options.log);
  runtime::log_info("started",
                    {{"broker", fmt::format("{}:{}", options.broker.host, options.broker.port)}});
  manager::ShellOptions shell_options;
  shell_options.core.id = options.id;
  shell_options.core.incarnation = std::random_device()();
  shell_options.core.settle = Milliseconds(options.settle_ms);
  shell_options.cache_folder = options.cache_dir;
  shell_options.profiles = options.profiles_dir;
  shell_options.cache_bytes = static_cast<std::uint64_t>(options.cache_bytes);
  HYPS_TRY(auto links, service::make_links("manager", options.id, options.broker));
  manager::Shell shell(std::move(shell_options), std::move(links.bus));
  if (options.parent.host.empty()) {
    shell.run(runtime::stop_requested());
    return {};
  }
  std::atomic<bool> over = false;
  const std::jthread planning([&] { shell.run(over); });
  const Status status = group::be_a_worker(member_options(options), runtime::stop_requested());
  over = true;
  return status;
}

}  // namespace

int main(int argc, char** argv) {
  manager::Options options;
  return service::run_program(
      argc, argv,
      {"hyps-manager", [&](runtime::Schema& schema) { manager::declare(schema, options); },
       [&] { return manager::complete(options); }, [&] { return serve(options); }});
}

// hyps-voter: wiring only.
#include <fmt/format.h>

#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/service/links.hpp"
#include "common/cluster/service/options.hpp"
#include "common/cluster/service/program.hpp"
#include "services/voter/options.hpp"
#include "services/voter/shell.hpp"

namespace {

using namespace hyps;

Status serve(const voter::Options& options) {
  service::prepare_process("voter " + options.id, options.log);
  runtime::log_info("started",
                    {{"broker", fmt::format("{}:{}", options.broker.host, options.broker.port)}});
  voter::CoreConfig config;
  config.id = options.id;
  config.max_value_bytes = static_cast<std::uint64_t>(options.max_value_bytes);
  config.values_timeout = Milliseconds(options.values_timeout_ms);
  HYPS_TRY(auto links, service::make_links("voter", options.id, options.broker));
  voter::Shell shell(config, std::move(links.bus));
  shell.run(runtime::stop_requested());
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  voter::Options options;
  return service::run_program(
      argc, argv,
      {"hyps-voter", [&](runtime::Schema& schema) { voter::declare(schema, options); },
       [&] { return service::check_id(options.id); }, [&] { return serve(options); }});
}

#include <fmt/format.h>
#include <malloc.h>

#include "common/cluster/runtime/process.hpp"
#include "common/cluster/service/program.hpp"
#include "services/gateway/shell.hpp"
#include "services/gateway/websockets/launcher.hpp"

int main(int argc, char** argv) {
  using namespace hyps;
  // Each connection has a thread, which would otherwise keep a heap of its own.
  ::mallopt(M_ARENA_MAX, 2);             // NOLINT(concurrency-mt-unsafe): no thread exists yet.
  ::mallopt(M_MMAP_THRESHOLD, 1 << 20);  // NOLINT(concurrency-mt-unsafe)
  if (argc >= 4 && std::string_view(argv[1]) == "--launch-broker") {
    const Status launched = gateway::launch_broker(argv[2], argv[3], {argv + 4, argv + argc});
    if (!launched) fmt::print(stderr, "hyps-gateway: {}\n", launched.error().message);
    return launched ? 0 : 1;
  }
  gateway::Options options;
  return service::run_program(
      argc, argv,
      {"hyps-gateway", [&](runtime::Schema& schema) { gateway::declare(schema, options); },
       [&] { return gateway::complete(options); },
       [&] {
         service::prepare_process("gateway " + options.id, options.log);
         return gateway::serve(options, runtime::stop_requested());
       }});
}

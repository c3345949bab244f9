// hyps-hub: wiring only.
#include "common/base/proc_file.hpp"
#include "common/runtime/process.hpp"
#include "common/service/program.hpp"
#include "services/hub/driver/heap.hpp"
#include "services/hub/driver/roles.hpp"

namespace {

using namespace hyps;

Status serve(const hub::Config& config) {
  hub::keep_heap_warm();
  service::prepare_process("hub", config.log);
  return hub::run_roles(config, runtime::stop_requested());
}

}  // namespace

int main(int argc, char** argv) {
  hub::Config config;
  config.machine = machine_id();
  return service::run_program(
      argc, argv,
      {"hyps-hub", [&](runtime::Schema& schema) { hub::declare(schema, config); },
       [&] { return hub::check(config); }, [&] { return serve(config); }});
}

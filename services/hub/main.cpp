// hyps-hub: wiring only.
#include "common/base/proc_file.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/service/program.hpp"
#include "common/cluster/store/backups.hpp"
#include "common/model/engine/engine.hpp"
#include "services/hub/discovery_prefix.hpp"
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
  config.cores = engine::allowed_cpus();
  config.memory_bytes = runtime::memory_limit_bytes();
  runtime::Schema* keys = nullptr;
  const auto declare = [&](runtime::Schema& schema) {
    keys = &schema;
    hub::declare(schema, config);
  };
  const auto check = [&]() -> Status {
    HYPS_CHECK(keys->set("home_assistant", hub::discovery_prefix(config.home_assistant), "hub"));
    config.starts_from_backup = store::is_unused_backup(config.data_folder);
    return hub::check(config);
  };
  return service::run_program(argc, argv,
                              {"hyps-hub", declare, check, [&] { return serve(config); }});
}

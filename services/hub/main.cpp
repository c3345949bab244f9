// hyps-hub: wiring only.
#include "common/base/random.hpp"
#include "common/runtime/log.hpp"
#include "common/runtime/process.hpp"
#include "common/service/links.hpp"
#include "common/service/options.hpp"
#include "common/service/program.hpp"
#include "services/hub/driver/heap.hpp"
#include "services/hub/driver/seat.hpp"
#include "services/hub/driver/shell.hpp"
#include "services/hub/storage/open_store.hpp"

namespace {

using namespace hyps;

std::unique_ptr<hub::Seat> make_seat(const hub::Config& config) {
  auto look = service::mqtt_options("hub", config.id, config.broker, "seat");
  look.client_id = "hyps-seat-" + std::to_string(random_number());
  look.will_topic.clear();
  return std::make_unique<hub::Seat>(config.id, bus::make_mqtt_bus(std::move(look)));
}

Status serve(const hub::Config& config) {
  hub::keep_heap_warm();
  service::prepare_process("hub", config.log);
  auto seat = make_seat(config);
  HYPS_TRY(const std::shared_ptr<store::Store> store,
           hub::open_store(config, runtime::stop_requested()));
  if (!store) return {};
  if (!store->warning().empty()) {
    runtime::log_error("store.damaged", {{"warning", store->warning()}});
  }
  for (bool is_displaced = false;; is_displaced = true) {
    HYPS_TRY(auto links, service::make_links("hub", config.id, config.broker));
    HYPS_TRY(auto shell,
             hub::Shell::make(config, std::move(links.bus), std::move(links.pulse), store));
    runtime::log_info("hub.started", {{"id", config.id}, {"data_folder", config.data_folder}});
    if (!seat->wait(runtime::stop_requested(), is_displaced)) break;
    seat.reset();
    const Status served = shell->run(runtime::stop_requested());
    if (served.ok()) break;
    runtime::log_error("hub.displaced", {{"why", served.error().message}});
    seat = make_seat(config);
  }
  runtime::log_info("hub.stopped");
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  hub::Config config;
  return service::run_program(
      argc, argv,
      {"hyps-hub", [&](runtime::Schema& schema) { hub::declare(schema, config); },
       [&] { return hub::check(config); }, [&] { return serve(config); }});
}

// hyps-worker: wiring only.
#include <fmt/format.h>

#include <future>

#include "common/base/priority.hpp"
#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "common/cluster/protocol/large_models.hpp"
#include "common/cluster/protocol/steps.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/service/links.hpp"
#include "common/cluster/service/program.hpp"
#include "common/model/engine/engine.hpp"
#include "services/worker/accelerators/host.hpp"
#include "services/worker/corruption.hpp"
#include "services/worker/options.hpp"
#include "services/worker/pace.hpp"
#include "services/worker/process_memory.hpp"
#include "services/worker/shell.hpp"

namespace {

using namespace hyps;

worker::ShellOptions shell_options(const worker::Options& options, const engine::Engine& engine) {
  worker::ShellOptions shell;
  protocol::WorkerInfo& info = shell.core.info;
  info.id = WorkerId(options.id);
  info.incarnation = random_number();
  info.memory_bytes = static_cast<std::uint64_t>(options.memory);
  info.cores =
      static_cast<std::uint32_t>(options.threads > 0 ? options.threads : engine::usable_cpus());
  info.max_batch = static_cast<std::uint32_t>(options.max_batch);
  shell.core.overlaps_frames = info.cores > 1 && info.max_batch > 1;
  shell.core.batch_wait = Milliseconds(options.batch_wait_ms);
  shell.core.batch_latency = Milliseconds(options.batch_latency_ms);
  info.safe_zone = options.zone == "safe";
  shell.core.sources = split(options.sources, ',');
  info.isa = engine.isa();
  info.arithmetic = engine.arithmetic() + protocol::steps_fingerprint();
  if (engine.has_fp16()) info.capabilities.emplace_back(protocol::capability::kFp16);
  info.capabilities.emplace_back(protocol::capability::kAccelerators);
  info.capabilities.emplace_back(protocol::capability::kReturnsFiles);
  shell.measure = [threads = static_cast<int>(options.threads),
                   kernels = engine::kernels_named(options.engine)] {
    return worker::measure_pace(threads, kernels);
  };
  shell.core.pace = shell.measure();
  shell.core.limits.bytes = static_cast<std::size_t>(options.buffers);
  shell.core.limits.alone = static_cast<std::size_t>(options.memory);
  shell.core.process_bytes = worker::process_bytes_beyond(options.memory);
  shell.cache_folder = options.cache_dir;
  shell.compression = options.compression;
  shell.cache_bytes = static_cast<std::uint64_t>(options.cache_bytes);
  return shell;
}

// The engine's threads inherit their priority from the thread that creates it.
std::unique_ptr<engine::Engine> make_engine(const worker::Options& options) {
  const auto make = [&] {
    lower_priority(kInferenceNiceness);
    return engine::make_onednn_engine(static_cast<int>(options.threads),
                                      engine::kernels_named(options.engine));
  };
  return std::async(std::launch::async, make).get();
}

Status serve(const worker::Options& options) {
  service::prepare_process("worker " + options.id, options.log);
  worker::install_corruption_signals();
  worker::keep_heap_small(options.memory);
  auto engine = make_engine(options);
  worker::give_back_unused();  // The loader's pages would add to the peak of the speed test.
  worker::ShellOptions shell_config = shell_options(options, *engine);
  runtime::log_info("started",
                    {{"memory", std::to_string(options.memory)},
                     {"zone", options.zone},
                     {"isa", shell_config.core.info.isa},
                     {"broker", fmt::format("{}:{}", options.broker.host, options.broker.port)}});
  HYPS_TRY(auto links, service::make_links("worker", options.id, options.broker));
  accelerators::Host* host = nullptr;
  shell_config.on_orders = [&host](const auto& orders) { host->follow(orders); };
  shell_config.on_sample = [&host](const auto& sample) { host->take(sample); };
  shell_config.on_hub_lost = [&host] { host->follow({}); };
  worker::Shell shell(std::move(shell_config), std::move(links.bus), std::move(links.pulse),
                      std::move(engine));
  accelerators::Host hosting(
      {options.broker, std::filesystem::path(options.cache_dir) / "accelerators",
       [&shell](const protocol::AcceleratorReport& report) { shell.send(report); }});
  host = &hosting;
  return shell.run(runtime::stop_requested());
}

}  // namespace

int main(int argc, char** argv) {
  worker::Options options;
  return service::run_program(
      argc, argv,
      {"hyps-worker", [&](runtime::Schema& schema) { worker::declare(schema, options); },
       [&] { return worker::complete(options); }, [&] { return serve(options); }});
}

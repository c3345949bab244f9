#include "services/worker/options.hpp"

#include "common/base/cache_folder.hpp"
#include "common/base/ids.hpp"
#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "common/cluster/service/options.hpp"
#include "common/model/engine/engine.hpp"

namespace hyps::worker {

namespace {

constexpr std::int64_t kTebibyte = std::int64_t{1} << 40U;
constexpr std::int64_t kLeastMemory = std::int64_t{1} << 20U;

}  // namespace

void declare(runtime::Schema& schema, Options& options) {
  schema.text("id", &options.id, "Unique name of this worker. The default is the host name");
  schema.bytes("memory", &options.memory, 0, kTebibyte,
               "Memory budget for partitions, inputs and results. The process needs 16M more. 0 "
               "means 75 % of the machine's or cgroup's memory");
  schema.bytes("buffers", &options.buffers, 0, kTebibyte,
               "Part of the memory budget for inputs and results. 0 means a quarter");
  schema.integer("threads", &options.threads, 0, 1024,
                 "Number of compute threads. 0 uses the whole CPU quota");
  schema.choice("engine", &options.engine, engine::kernel_names(),
                "Convolution library. auto picks the fastest for this CPU");
  schema.integer("max_batch", &options.max_batch, 1, 64,
                 "Maximum number of tasks that are computed as one batch, when batching is faster. "
                 "With 1, camera frames do not overlap either");
  schema.integer("batch_wait_ms", &options.batch_wait_ms, 0, 1000,
                 "Time in ms that an idle worker waits to fill a batch");
  schema.integer(
      "batch_latency_ms", &options.batch_latency_ms, 1, 600'000,
      "Batching never delays a result beyond this many ms after the task's last input arrived");
  schema.choice("zone", &options.zone, {"open", "safe"},
                "Zone of this worker. Only the safe zone sees images and results");
  schema.list("sources", &options.sources,
              "List of sources, such as [door, yard], whose images this worker processes first. "
              "Idle workers still help");
  schema.text("cache_dir", &options.cache_dir,
              "Folder for cached partitions. The default is hyps/<id> in the user's cache folder");
  schema.bytes(
      "cache_bytes", &options.cache_bytes, 0, kTebibyte,
      "Disk space for cached partitions. Assigned partitions are kept even if they exceed it");
  service::declare_compression(schema, &options.compression);
  service::declare(schema, options.log);
  runtime::declare(schema, options.broker);
  service::declare_fallbacks(schema, options.broker);
}

Status complete(Options& options) {
  if (options.id.empty()) options.id = service::host_name();
  HYPS_CHECK(service::check_id(options.id));
  for (const std::string& source : split(options.sources, ',')) {
    if (is_valid_name(source)) continue;
    return Error{ErrorKind::invalid, "sources: '" + source +
                                         "' is not a valid source: use 1 to 64 of A-Z a-z 0-9 . _ "
                                         "-, and separate sources with commas"};
  }
  if (options.memory == 0) options.memory = runtime::memory_limit_bytes() / 4 * 3;
  if (options.memory < kLeastMemory) {
    return Error{ErrorKind::invalid, "memory: " + format_bytes(options.memory) +
                                         " is too little; give the worker at least " +
                                         format_bytes(kLeastMemory)};
  }
  if (options.buffers == 0) options.buffers = options.memory / 4;
  if (options.buffers > options.memory / 2) {
    return Error{ErrorKind::invalid, "buffers: " + format_bytes(options.buffers) +
                                         " is more than half of the memory budget of " +
                                         format_bytes(options.memory)};
  }
  if (options.cache_dir.empty()) options.cache_dir = cache_folder(options.id);
  return {};
}

}  // namespace hyps::worker

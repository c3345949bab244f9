#include "services/worker/options.hpp"

#include "common/base/ids.hpp"
#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/engine/engine.hpp"
#include "common/service/options.hpp"
#include "services/worker/memory_limit.hpp"

namespace hyps::worker {

namespace {

constexpr std::int64_t kTebibyte = std::int64_t{1} << 40U;
constexpr std::int64_t kLeastMemory = std::int64_t{1} << 20U;

}  // namespace

void declare(runtime::Schema& schema, Options& options) {
  schema.text("id", &options.id,
              "this worker's name, unique in the cluster; empty: the host's name");
  schema.bytes(
      "memory", &options.memory, 0, kTebibyte,
      "bytes for all it holds: partitions, inputs, results; the process has 16M beside it; "
      "0: 75 % of what the machine or cgroup allows");
  schema.bytes("buffers", &options.buffers, 0, kTebibyte,
               "bytes of memory for inputs and results of several tasks; 0: a quarter");
  schema.integer("threads", &options.threads, 0, 1024,
                 "threads to compute with; 0: as many as the CPU quota allows");
  schema.choice("engine", &options.engine, engine::kernel_names(),
                "library for convolutions; auto: what this processor is fastest with");
  schema.integer("max_batch", &options.max_batch, 1, 64,
                 "waiting tasks of a partition that are computed in one go, where that is faster");
  schema.integer("batch_wait_ms", &options.batch_wait_ms, 0, 1000,
                 "ms to wait for more of them while there is nothing else to do");
  schema.integer("batch_latency_ms", &options.batch_latency_ms, 1, 600'000,
                 "ms from a task's last input to its result that no task exceeds because others "
                 "are computed with it, or waited for");
  schema.choice("zone", &options.zone, {"open", "safe"},
                "safe: may see the input image and the answer");
  schema.list("sources", &options.sources,
              "sources whose pictures are computed here first, as in door,garden; others help when "
              "they are idle");
  schema.text("cache_dir", &options.cache_dir,
              "folder for bundles; empty: hyps/<id> in the user's cache folder");
  schema.bytes("cache_bytes", &options.cache_bytes, 0, kTebibyte,
               "bytes on disk for bundles; assigned ones are kept even beyond it");
  service::declare_compression(schema, &options.compression);
  service::declare(schema, options.log);
  runtime::declare(schema, options.broker);
}

Status complete(Options& options) {
  if (options.id.empty()) options.id = service::host_name();
  HYPS_CHECK(service::check_id(options.id));
  for (const std::string& source : split(options.sources, ',')) {
    if (is_valid_name(source)) continue;
    return Error{ErrorKind::invalid,
                 "sources: '" + source +
                     "' is no source: 1 to 64 of A-Z a-z 0-9 . _ -, several with commas between"};
  }
  if (options.memory == 0) options.memory = memory_limit_bytes() / 4 * 3;
  if (options.memory < kLeastMemory) {
    return Error{ErrorKind::invalid, "memory: " + format_bytes(options.memory) +
                                         " are too few to work with; give the worker " +
                                         format_bytes(kLeastMemory) + " at least"};
  }
  if (options.buffers == 0) options.buffers = options.memory / 4;
  if (options.buffers > options.memory / 2) {
    return Error{ErrorKind::invalid, "buffers: " + format_bytes(options.buffers) +
                                         " are more than half of the memory of " +
                                         format_bytes(options.memory)};
  }
  if (options.cache_dir.empty()) options.cache_dir = service::cache_folder(options.id);
  return {};
}

}  // namespace hyps::worker

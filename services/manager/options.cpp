#include "services/manager/options.hpp"

#include "common/base/cache_folder.hpp"
#include "common/cluster/service/options.hpp"

namespace hyps::manager {

namespace {

constexpr std::int64_t kTebibyte = std::int64_t{1} << 40U;

}  // namespace

void declare(runtime::Schema& schema, Options& options) {
  schema.text("id", &options.id, "Name of this manager");
  schema.text(
      "cache_dir", &options.cache_dir,
      "Folder for the model being planned. The default is hyps/<id> in the user's cache folder");
  schema.bytes("cache_bytes", &options.cache_bytes, 0, kTebibyte,
               "Disk space for a model's files and bundles");
  schema.text("profiles_dir", &options.profiles_dir,
              "Folder with the WORKER.json files from `hyps profile`. The default is hyps/profiles "
              "in the user's cache folder");
  schema.integer("settle_ms", &options.settle_ms, 0, 60'000,
                 "Time in ms that the manager waits for workers to return after a broker or hub "
                 "restart, or after losing the only one large enough for a plan, before it plans");
  service::declare(schema, options.log);
  runtime::declare(schema, options.broker);
  options.parent.host.clear();
  runtime::declare(
      schema, options.parent, "parent",
      "Host of the parent's broker. If set, this whole cluster joins the parent cluster as one "
      "worker. The keys from parent_port to parent_sealing also refer to the parent's broker");
  schema.text("parent_id", &options.parent_id,
              "Worker name in the parent cluster. The default is the host name");
  schema.choice("parent_zone", &options.parent_zone, {"open", "safe"},
                "Zone in the parent cluster. Only the safe zone sees images and results");
}

Status complete(Options& options) {
  HYPS_CHECK(service::check_id(options.id));
  if (options.cache_dir.empty()) options.cache_dir = cache_folder(options.id);
  if (options.profiles_dir.empty()) options.profiles_dir = cache_folder("profiles");
  if (options.parent.host.empty()) return {};
  if (options.parent_id.empty()) options.parent_id = service::host_name();
  HYPS_CHECK(service::check_id(options.parent_id));
  if (options.parent.host == options.broker.host && options.parent.port == options.broker.port) {
    return Error{ErrorKind::invalid,
                 "parent_host and parent_port are this cluster's own broker; set them to the "
                 "parent cluster's broker"};
  }
  return {};
}

}  // namespace hyps::manager

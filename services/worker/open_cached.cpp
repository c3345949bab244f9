#include "services/worker/open_cached.hpp"

#include <algorithm>
#include <utility>

#include "common/cluster/runtime/log.hpp"
#include "services/worker/partitions.hpp"

namespace hyps::worker {

namespace {

using Opened = Result<std::unique_ptr<Runner>>;

void log_packed(const char* event, const Load& load, const Error& error) {
  runtime::log_warn(event,
                    {{"partition", load.partition.partition.text}, {"error", error.message}});
}

// Names the bundle's content and all that decides how it is packed.
Digest packed_key_of(const protocol::AssignedPartition& partition, const engine::Engine& engine) {
  std::vector<std::string> files;
  for (const protocol::FileRef& file : partition.files) {
    files.push_back(file.name + " " + file.digest.hex());
  }
  std::sort(files.begin(), files.end());
  std::string text = engine.packer();
  for (const std::string& file : files) text += "\n" + file;
  if (common_weights_of(partition)) text += "\nbeside common weights";
  return digest_of(text);
}

std::shared_ptr<const engine::PackedFile> open_packed(const Load& load,
                                                      const engine::Packing& packing) {
  auto packed = engine::PackedFile::open(packing.file, packing.key);
  if (packed) return std::make_shared<engine::PackedFile>(std::move(*packed));
  if (packed.error().kind != ErrorKind::not_found)
    log_packed("packed.rebuilt", load, packed.error());
  return nullptr;
}

// What the other tiles of its group use as well, mapped once; nullptr: there are none.
std::shared_ptr<engine::Packing> common_packing(const Load& load, const BundleCache& cache,
                                                const engine::Engine& engine,
                                                const MappedWeights& mapped) {
  const auto weights = common_weights_of(load.partition);
  if (!weights) return nullptr;
  auto common = std::make_shared<engine::Packing>();
  common->key = digest_of(engine.packer() + "\ncommon weights " + weights->hex());
  common->file = cache.packed_file(common->key);
  const auto there = mapped.find(common->key);
  if (there != mapped.end()) common->ready = there->second.lock();
  if (common->ready == nullptr) common->ready = open_packed(load, *common);
  return common;
}

Opened open_with(const Load& load, BundleCache& cache, engine::Engine& engine,
                 const engine::Packing& packing, BundleCache::Check check,
                 image::KeptImages* kept) {
  HYPS_TRY(const auto bundle, cache.make_bundle(load.serial, load.partition.files, check));
  auto runner = open_bundle(bundle, load.partition.kind, engine, packing, load.image_bytes, kept);
  BundleCache::remove_bundle(bundle);
  return runner;
}

}  // namespace

Opened open_cached(const Load& load, BundleCache& cache, engine::Engine& engine,
                   MappedWeights& mapped, image::KeptImages* kept) {
  engine::Packing packing;
  packing.key = packed_key_of(load.partition, engine);
  packing.file = cache.packed_file(packing.key);
  packing.shared = common_packing(load, cache, engine, mapped);
  std::vector<Digest> used{packing.key};
  if (packing.shared) used.push_back(packing.shared->key);
  cache.claim(load.partition.network, used);
  const auto opened = [&](BundleCache::Check check) {
    auto runner = open_with(load, cache, engine, packing, check, kept);
    if (runner && packing.shared) {
      std::erase_if(mapped, [](const auto& one) { return one.second.expired(); });
      mapped[packing.shared->key] = packing.shared->ready;
    }
    return runner;
  };
  packing.ready = open_packed(load, packing);
  if (packing.ready != nullptr) {
    cache.use_packed(used);
    auto runner = opened(BundleCache::Check::all_but_weights);
    if (runner && (*runner)->footprint().rereads_graph) {
      HYPS_TRY(const auto verified,
               cache.make_bundle(load.serial, load.partition.files, BundleCache::Check::all));
      BundleCache::remove_bundle(verified);
    }
    if (runner || runner.error().kind != ErrorKind::corrupt) return runner;
    log_packed("packed.rebuilt", load, runner.error());
    packing.ready.reset();
  }
  auto runner = opened(BundleCache::Check::all);
  cache.use_packed(used);
  if (runner || runner.error().kind != ErrorKind::io) return runner;
  log_packed("packed.refused", load, runner.error());  // a full disk keeps nobody from computing
  return open_with(load, cache, engine, {}, BundleCache::Check::all, kept);
}

}  // namespace hyps::worker

// Opens a partition's bundle from the cache: by its packed weights where a former life of this
// worker left them, else by packing them and leaving them there.
#pragma once

#include <map>
#include <memory>

#include "common/model/engine/engine.hpp"
#include "services/worker/bundle_cache.hpp"
#include "services/worker/events.hpp"
#include "services/worker/runner.hpp"

namespace hyps::worker {

// Packed weights that several tiles have in common, by key: whoever comes later uses the mapping
// that is there.
using MappedWeights = std::map<Digest, std::weak_ptr<const engine::PackedFile>>;

Result<std::unique_ptr<Runner>> open_cached(const Load& load, BundleCache& cache,
                                            engine::Engine& engine, MappedWeights& mapped,
                                            image::KeptImages* kept = nullptr);

}  // namespace hyps::worker

#include "services/worker/bundle_cache.hpp"

#include <algorithm>
#include <fstream>
#include <set>
#include <system_error>
#include <utility>

#include "common/base/file_digest.hpp"
#include "common/base/private_folder.hpp"
#include "common/cluster/protocol/large_models.hpp"

namespace hyps::worker {

namespace fs = std::filesystem;

namespace {

struct CachedFile {
  fs::path path;
  fs::file_time_type used;
  std::uint64_t bytes = 0;
  bool kept = false;
};

Error failed(const std::string& doing, const fs::path& path, const std::error_code& error) {
  return {ErrorKind::io, "cannot " + doing + " " + path.string() + ": " + error.message()};
}

// Files being fetched or written have other names and are not ours to touch.
void list(const fs::path& folder, const std::set<Digest>& kept, std::vector<CachedFile>& files) {
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) {
    const auto digest = Digest::from_hex(entry.path().filename().string());
    std::error_code ignored;
    if (!digest || !entry.is_regular_file(ignored)) continue;
    files.push_back({entry.path(), entry.last_write_time(ignored), entry.file_size(ignored),
                     kept.contains(*digest)});
  }
}

std::set<Digest> digests_in(const fs::path& folder) {
  std::set<Digest> digests;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) {
    if (const auto digest = Digest::from_hex(entry.path().filename().string()))
      digests.insert(*digest);
  }
  return digests;
}

void remove_unfinished(const fs::path& folder) {
  std::vector<fs::path> unfinished;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) {
    if (!Digest::from_hex(entry.path().filename().string())) unfinished.push_back(entry.path());
  }
  for (const fs::path& path : unfinished) fs::remove(path, error);
}

}  // namespace

BundleCache::BundleCache(fs::path folder, std::uint64_t limit_bytes, std::uint64_t reserve_bytes)
    : folder_(std::move(folder)), limit_bytes_(limit_bytes), reserve_bytes_(reserve_bytes) {}

Status BundleCache::open() {
  std::error_code error;
  fs::remove_all(folder_ / "open", error);
  for (const char* name : {"files", "packed", "open", "claims"}) {
    error = create_private_folder(folder_ / name);
    if (error) return failed("create", folder_ / name, error);
  }
  std::vector<CachedFile> cached;
  for (const char* name : {"files", "packed"}) {
    remove_unfinished(folder_ / name);
    list(folder_ / name, {}, cached);
  }
  for (const CachedFile& file : cached) last_use_ = std::max(last_use_, file.used);
  return {};
}

// Later than any before, also where the clock has gone back.
void BundleCache::touch(const fs::path& file) {
  last_use_ = std::max(fs::file_time_type::clock::now(), last_use_ + std::chrono::milliseconds(1));
  std::error_code ignored;  // not fetched yet
  fs::last_write_time(file, last_use_, ignored);
}

bool BundleCache::keep(const std::vector<protocol::FileRef>& files,
                       const std::map<Digest, std::vector<Digest>>& networks) {
  const std::lock_guard lock(mutex_);
  networks_.emplace();
  for (const auto& [network, assigned] : networks) {
    networks_->insert(network);
    write_claims(network, assigned);
  }
  for (const Digest& used : kept_) touch(files_folder() / used.hex());  // until now
  kept_.clear();
  kept_bytes_ = 0;
  for (const protocol::FileRef& file : files) {
    if (!kept_.insert(file.digest).second) continue;
    kept_bytes_ += file.bytes;
    touch(files_folder() / file.digest.hex());
  }
  return evict();
}

void BundleCache::claim(const Digest& network, const std::vector<Digest>& files) {
  const std::lock_guard lock(mutex_);
  write_claims(network, files);
}

// A claim that cannot be written only means that its file may have to be fetched or packed again.
void BundleCache::write_claims(const Digest& network, const std::vector<Digest>& files) const {
  const fs::path claims = folder_ / "claims" / network.hex();
  std::error_code ignored;
  for (const Digest& file : files) {
    if (fs::exists(claims / file.hex(), ignored)) continue;
    fs::create_directories(claims, ignored);
    std::ofstream(claims / file.hex()).close();
  }
}

void BundleCache::remove_unneeded() {
  const std::lock_guard lock(mutex_);
  remove_unclaimed();
}

void BundleCache::remove_unclaimed() const {
  if (!networks_) return;
  std::error_code ignored;
  std::set<Digest> needed = kept_;
  for (const Digest& network : digests_in(folder_ / "claims")) {
    const fs::path claims = folder_ / "claims" / network.hex();
    if (networks_->contains(network)) {
      needed.merge(digests_in(claims));
    } else {
      fs::remove_all(claims, ignored);
    }
  }
  for (const char* name : {"files", "packed"}) {
    for (const Digest& file : digests_in(folder_ / name)) {
      if (!needed.contains(file)) fs::remove(folder_ / name / file.hex(), ignored);
    }
  }
}

fs::path BundleCache::packed_file(const Digest& key) const {
  return folder_ / "packed" / key.hex();
}

void BundleCache::use_packed(const std::vector<Digest>& keys) {
  const std::lock_guard lock(mutex_);
  for (const Digest& key : keys) touch(packed_file(key));
  (void)evict();
}

std::uint64_t BundleCache::room_on_disk() const {
  std::error_code error;
  const fs::space_info space = fs::space(folder_, error);
  if (error) return limit_bytes_;
  return space.available - std::min<std::uint64_t>(space.available, reserve_bytes_);
}

bool BundleCache::evict() {
  remove_unclaimed();
  std::vector<CachedFile> cached;
  list(files_folder(), kept_, cached);
  list(folder_ / "packed", {}, cached);
  std::sort(cached.begin(), cached.end(),
            [](const CachedFile& a, const CachedFile& b) { return a.used < b.used; });
  std::uint64_t total = kept_bytes_;  // some of it is not fetched yet
  std::uint64_t here = 0;
  for (const CachedFile& file : cached) {
    here += file.bytes;
    if (!file.kept) total += file.bytes;
  }
  const std::uint64_t most = std::min(limit_bytes_, here + room_on_disk());
  for (const CachedFile& file : cached) {
    if (total <= most) break;
    std::error_code ignored;
    if (!file.kept && fs::remove(file.path, ignored)) total -= file.bytes;
  }
  return total <= limit_bytes_;
}

Result<fs::path> BundleCache::make_bundle(std::uint64_t number,
                                          const std::vector<protocol::FileRef>& files,
                                          Check check) const {
  const fs::path bundle = folder_ / "open" / std::to_string(number);
  std::error_code error;
  fs::remove_all(bundle, error);
  fs::create_directories(bundle, error);
  if (error) return failed("create", bundle, error);
  // All damaged files are deleted at once, because a power cut rarely hits only one.
  Status first_failure;
  for (const protocol::FileRef& file : files) {
    const bool whole = check == Check::all || !protocol::is_weights_file(file.name);
    const Status status = link(file, bundle / file.name, whole);
    if (first_failure.ok()) first_failure = status;
  }
  if (first_failure.ok()) return bundle;
  remove_bundle(bundle);
  return first_failure.error();
}

// Disks of cheap devices rot, and a wrong weight looks like any other.
Status BundleCache::link(const protocol::FileRef& file, const fs::path& target, bool check) const {
  const fs::path source = files_folder() / file.digest.hex();
  std::error_code error;
  // Another partition may share the file, and have found it damaged.
  if (!fs::exists(source, error) && !error) {
    return Error{ErrorKind::corrupt,
                 "the cached file " + file.name + " is missing; it is fetched again"};
  }
  const auto digest = check ? FileDigester(source).whole() : Result<Digest>(file.digest);
  if (!digest) return digest.error();
  if (*digest != file.digest) {
    fs::remove(source, error);
    return Error{ErrorKind::corrupt, "the cached file " + file.name +
                                         " is damaged; it was deleted and is fetched again"};
  }
  fs::create_hard_link(source, target, error);
  if (!error) return {};
  fs::copy_file(source, target, error);  // some file systems know no hard links
  if (error) return failed("copy " + file.name + " from", source, error);
  return {};
}

void BundleCache::remove_bundle(const fs::path& bundle) {
  std::error_code ignored;
  fs::remove_all(bundle, ignored);
}

}  // namespace hyps::worker

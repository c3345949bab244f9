#include "services/control/conversion.hpp"

#include "common/cluster/runtime/log.hpp"

namespace hyps::control {
namespace {

constexpr std::size_t kRecordsPerStep = 100;
constexpr std::size_t kBytesPerStep = 4U << 20U;

bool is_own_key(std::string_view key) {
  return key.starts_with(kCopyPrefix) || key == kMembershipKey || key == kTermKey ||
         key == kFormatKey;
}

Result<std::vector<std::string>> hub_keys(const store::Store& store) {
  std::vector<std::string> keys;
  HYPS_CHECK(store.scan_keys("", [&](std::string_view key) {
    if (!is_own_key(key)) keys.emplace_back(key);
    return true;
  }));
  return keys;
}

// The sync keeps a buffered store from running out of memory.
Status flush(store::Store& store, store::Batch& batch) {
  HYPS_CHECK(store.write(std::exchange(batch, {})));
  return store.sync();
}

// The hub treats a missing value like a corrupt one, and reports or recomputes it.
Status skip_if_corrupt(const std::string& key, const Error& error) {
  if (error.kind != ErrorKind::corrupt) return error;
  runtime::log_error("record.damaged", {{"record", key + ": " + error.message}});
  return {};
}

}  // namespace

Result<store::Batch> import_records(store::Store& store, const PlacementOf& placement_of,
                                    Journal& journal) {
  HYPS_TRY(const auto keys, hub_keys(store));
  store::Batch imported;
  store::Batch copies;
  Changes changes;
  for (const std::string& key : keys) {
    if (!key.starts_with(store::kFilePrefix)) imported.deletes.push_back(key);
    const Placement placement = placement_of(key);
    if (placement == Placement::local) continue;
    const auto value = store.get(key);
    if (!value) {
      HYPS_CHECK(skip_if_corrupt(key, value.error()));
      continue;
    }
    const Record record = make_record(placement, *value);
    changes[key] = record;
    if (record.digest && !key.starts_with(store::kFilePrefix)) {
      copies.puts.emplace_back(location_of(key, *record.digest), *value);
    }
    if (copies.value_bytes() >= kBytesPerStep) HYPS_CHECK(flush(store, copies));
    if (changes.size() >= kRecordsPerStep) HYPS_CHECK(journal.commit(std::exchange(changes, {})));
  }
  HYPS_CHECK(flush(store, copies));
  HYPS_CHECK(journal.commit(changes));
  return imported;
}

Status write_plain_records(const Records& records, store::Store& target, const ValueReader& read) {
  store::Batch batch;
  HYPS_TRY(batch.deletes, hub_keys(target));
  std::erase_if(batch.deletes, [&](const std::string& key) { return records.contains(key); });
  for (const auto& [key, record] : records) {
    if (record.digest && key.starts_with(store::kFilePrefix)) {
      const auto present = target.get(key);
      if (present && digest_of(present->bytes()) == *record.digest) continue;
    }
    const auto value = record.digest ? read(key, *record.digest) : record.value;
    if (value) {
      batch.puts.emplace_back(key, *value);
    } else {
      HYPS_CHECK(skip_if_corrupt(key, value.error()));
    }
    if (batch.puts.size() >= kRecordsPerStep * 10 || batch.value_bytes() >= kBytesPerStep) {
      HYPS_CHECK(flush(target, batch));
    }
  }
  return flush(target, batch);
}

Status remove_membership(store::Store& store) {
  store::Batch batch{{}, {kMembershipKey, kTermKey, kFormatKey}, {kCopyPrefix}};
  return flush(store, batch);
}

Status discard_copies(store::Store& store) {
  bool has_copies = false;
  HYPS_CHECK(store.scan_keys(kCopyPrefix, [&](std::string_view) { return !(has_copies = true); }));
  return has_copies ? store.write({{}, {}, {kCopyPrefix}}) : Status();
}

Status discard_local_values(store::Store& store, const PlacementOf& placement_of) {
  store::Batch batch;
  HYPS_TRY(batch.deletes, hub_keys(store));
  std::erase_if(batch.deletes,
                [&](const std::string& key) { return placement_of(key) != Placement::local; });
  return batch.empty() ? Status() : store.write(batch);
}

}  // namespace hyps::control

#include "services/hub/storage/conversion.hpp"

#include <string>
#include <vector>

#include "services/hub/storage/format_1.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/old_models.hpp"
#include "services/hub/storage/parked_jobs.hpp"

namespace hyps::hub {

namespace {

constexpr std::string_view kPresentFormat = "3";
constexpr std::size_t kRecordsPerSync = 64;

template <typename Convert>
Status convert_records(store::Store& store, const char* prefix, Convert convert) {
  std::vector<std::string> keys;
  HYPS_CHECK(store.scan_keys(prefix, [&](std::string_view key) {
    keys.emplace_back(key);
    return true;
  }));
  std::size_t written = 0;
  for (const std::string& key : keys) {
    const Result<Blob> old = store.get(key);
    if (!old && old.error().kind != ErrorKind::corrupt) return old.error();
    const Result<Blob> converted = old ? convert(*old) : old;
    if (!converted || *converted == *old) continue;
    HYPS_CHECK(store.write({{{key, *converted}}, {}, {}}));
    if (++written % kRecordsPerSync == 0) HYPS_CHECK(store.sync());
  }
  return store.sync();
}

Status convert_from_format_1(store::Store& store) {
  HYPS_CHECK(convert_models(store));
  HYPS_CHECK(convert_records(store, kPlans, format_1::convert_plan));
  HYPS_CHECK(convert_records(store, kWorkers, format_1::convert_worker));
  HYPS_CHECK(convert_records(store, kJobs, format_1::convert_job));
  HYPS_CHECK(park_backlog(store));
  HYPS_CHECK(store.write({{{kFormat, Blob::copy_of(kPresentFormat)}}, {}, {}}));
  return store.sync();
}

}  // namespace

Status convert_store(store::Store& store) {
  const auto format = store.get(kFormat);
  if (!format) {
    const Status status = convert_from_format_1(store);
    return status ? status : status.error().about("the store cannot be converted to this release");
  }
  if (format->text() == kPresentFormat) return {};
  return Error{
      ErrorKind::unsupported,
      "the store was written by a newer release or by a control node (its format is " +
          std::string(format->text()) + ", this program reads " + std::string(kPresentFormat) +
          "): start that release again, or set data_folder to a backup from before the upgrade"};
}

}  // namespace hyps::hub

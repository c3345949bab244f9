#include "services/hub/storage/restore.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/outbox_records.hpp"
#include "services/hub/storage/parked_jobs.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

namespace {

using store::Store;

// Calls `take` with every record below the prefix; what it cannot read is listed and left alone.
template <typename Take>
Status each_record(const Store& store, std::string_view prefix, Restored& out, Take take) {
  std::string last;
  const auto visit = [&](std::string_view key, const Result<Blob>& record) {
    last = key;
    const Status taken =
        record.ok() ? take(std::string(key.substr(prefix.size())), *record) : record.error();
    if (!taken.ok()) out.damaged.push_back(last + ": " + taken.error().message);
    return true;
  };
  const Status scanned = store.scan(
      prefix, [&](std::string_view key, const Blob& record) { return visit(key, record); });
  if (scanned.ok() || scanned.error().kind != ErrorKind::corrupt) return scanned;
  // A scan ends at a value that has rotted. The rest one by one: slower, but nothing is left out.
  std::vector<std::string> rest;
  HYPS_CHECK(store.scan_keys(prefix, [&](std::string_view key) {
    if (last.empty() || key > last) rest.emplace_back(key);
    return true;
  }));
  for (const std::string& key : rest) visit(key, store.get(key));
  return {};
}

Status read_models(const Store& store, Restored& out) {
  const auto read_into = [&](const char* prefix, std::vector<protocol::ModelRecord>& records) {
    return each_record(store, prefix, out, [&](const std::string&, const Blob& r) -> Status {
      HYPS_TRY(auto record, decode_model(r));
      records.push_back(std::move(record));
      return {};
    });
  };
  HYPS_CHECK(read_into(kModels, out.models));
  HYPS_CHECK(read_into(kSuccessors, out.successors));
  HYPS_CHECK(read_into(kPlans, out.plans));
  HYPS_CHECK(each_record(store, kWorkers, out, [&](const std::string&, const Blob& r) -> Status {
    HYPS_TRY(auto worker, decode_worker(r));
    out.workers.push_back(std::move(worker));
    return {};
  }));
  HYPS_CHECK(
      each_record(store, kConditions, out, [&](const std::string& worker, const Blob& r) -> Status {
        HYPS_TRY(out.conditions[WorkerId(worker)], decode_condition(r));
        return {};
      }));
  HYPS_CHECK(each_record(store, kDrains, out, [&](const std::string& worker, const Blob& r) {
    out.drains[WorkerId(worker)] = r.text();
    return Status();
  }));
  HYPS_CHECK(each_record(store, kReputations, out,
                         [&](const std::string& worker, const Blob& r) -> Status {
                           HYPS_TRY(out.reputations[WorkerId(worker)], decode_reputation(r));
                           return {};
                         }));
  HYPS_CHECK(
      each_record(store, kLastAnswers, out, [&](const std::string& line, const Blob& answer) {
        if (!parse_json_or_discard(answer.text()).is_object()) {
          return Status(Error{ErrorKind::corrupt, "not a JSON object"});
        }
        const std::size_t slash = line.find('/');
        out.last_answers[{ModelName(line.substr(0, slash)), line.substr(slash + 1)}] =
            answer.text();
        return Status();
      }));
  return each_record(store, kTotals, out, [&](const std::string& name, const Blob& r) -> Status {
    HYPS_TRY(out.totals[ModelName(name)], decode_totals(r));
    return {};
  });
}

Status read_texts(const Store& store, const char* prefix, Restored& out,
                  std::map<std::string, std::string>& texts) {
  return each_record(store, prefix, out, [&](const std::string& key, const Blob& text) {
    texts[key] = text.text();
    return Status();
  });
}

Status read_files(const Store& store, Restored& out) {
  HYPS_CHECK(each_record(store, kFiles, out, [&](const std::string& hex, const Blob& r) -> Status {
    HYPS_TRY(const FileRecord record, decode_file(r));
    const auto digest = Digest::from_hex(hex);
    if (digest) out.files[*digest].record = record;
    return {};
  }));
  return store.scan_keys(kFileParts, [&](std::string_view key) {
    const auto part = parse_file_part_key(key);
    if (!part) return true;
    Restored::File& file = out.files[part->file];  // 0 bytes: its record is lost
    if (!file.record.verified) file.parts.insert(part->offset);
    return true;
  });
}

Status read_stored_tensors(const Store& store, const JobRecord& job,
                           const std::vector<std::string>& lost_keys, Restored& out) {
  const std::string prefix = feature_map_refs_of(job.summary.id);
  return each_record(store, prefix, out, [&](const std::string& tensor, const Blob& r) -> Status {
    HYPS_TRY(auto ref, decode_ref(tensor, r));
    if (std::ranges::count(lost_keys, feature_map_key(job.summary.id, tensor)) == 0) {
      out.checkpoints[job.summary.id].push_back(std::move(ref));
    } else if (tensor == partition::kImageTensor) {
      out.unaccepted.insert(job.summary.id);
    }
    return {};
  });
}

Status read_jobs(const Store& store, Restored& out) {
  HYPS_CHECK(store.scan_keys(kUnannounced, [&](std::string_view key) {
    out.unannounced.insert(JobId(std::string(key.substr(std::string_view(kUnannounced).size()))));
    return true;
  }));
  HYPS_CHECK(each_record(store, kJobs, out, [&](const std::string&, const Blob& r) -> Status {
    HYPS_TRY(JobRecord job, decode_job_at_start(r));
    const bool finished = is_finished(job.summary.state);
    if (finished && !out.unannounced.contains(job.summary.id)) std::string().swap(job.answer);
    if (const std::int64_t number = job.summary.outbox_number;
        number != 0 && out.unannounced.contains(job.summary.id)) {
      HYPS_TRY(OutboxEntry entry, decode_outbox_entry(number, store.get(outbox_key(number))));
      job.answer = std::move(entry.message.payload);
    }
    out.jobs.push_back(std::move(job));
    return {};
  }));
  const std::vector<std::string> lost_keys = store.lost_keys();
  for (const JobRecord& job : out.jobs) {
    if (is_finished(job.summary.state)) continue;
    HYPS_CHECK(read_stored_tensors(store, job, lost_keys, out));
  }
  HYPS_CHECK(store.scan_keys(kUnconfirmed, [&](std::string_view key) {
    const std::string_view rest = key.substr(std::string_view(kUnconfirmed).size());
    const std::size_t slash = rest.find('/');
    if (slash == std::string_view::npos) return true;
    out.unconfirmed[JobId(std::string(rest.substr(0, slash)))].insert(
        PartitionName(std::string(rest.substr(slash + 1))));
    return true;
  }));
  return each_record(store, kFeatureMapRefs, out, [&](const std::string& key, const Blob& r) {
    out.feature_maps[JobId(key.substr(0, key.find('/')))] += decode_ref_bytes(r);
    return Status();  // a damaged one is found when it is needed
  });
}

}  // namespace

Result<Restored> read_records(const Store& store) {
  Restored out;
  HYPS_CHECK(read_models(store, out));
  HYPS_CHECK(read_files(store, out));
  HYPS_CHECK(read_jobs(store, out));
  HYPS_CHECK(read_texts(store, kClientRecords, out, out.client_records));
  HYPS_CHECK(read_texts(store, kRetainedInputs, out, out.retained_inputs));
  HYPS_CHECK(read_texts(store, kCameraEvents, out, out.camera_events));
  HYPS_CHECK(read_texts(store, kCounts, out, out.counts));
  HYPS_CHECK(read_texts(store, kInputStreams, out, out.input_streams));
  HYPS_CHECK(each_record(store, kLanes, out, [&](const std::string&, const Blob& r) -> Status {
    HYPS_TRY(auto lane, decode_lane(r));
    out.lanes.insert(std::move(lane));
    return {};
  }));
  HYPS_TRY(out.outbox, read_outbox_extent(store));
  if (const auto subscribers = store.get(kSubscribers)) out.subscribers = subscribers->text();
  if (const auto incidents = store.get(kIncidents)) out.incidents = incidents->text();
  if (const auto hour = store.get(kHour)) out.hour = hour->text();
  if (const auto alerts = store.get(kAlerts)) out.alerts = alerts->text();
  if (const auto devices = store.get(kDevices)) out.devices = devices->text();
  HYPS_CHECK(store.scan_keys(kEventPictures, [&](std::string_view key) {
    out.event_pictures.emplace(key);
    return true;
  }));
  return out;
}

}  // namespace hyps::hub

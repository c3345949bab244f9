#include "services/hub/storage/parked_jobs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {
namespace {

// A parked job's record is about this large, and counts towards the disk space of its queue.
constexpr std::int64_t kParkedRecordBytes = 1024;

std::string name_of_lane(const DiskLane::Key& lane) {
  return fmt::format("{}/{}/{:x}", lane.first.text, lane.second.first, lane.second.second);
}

nlohmann::json json_of_lane(const DiskLane::Key& lane) {
  return {
      {"model", lane.first.text}, {"source", lane.second.first}, {"client", lane.second.second}};
}

DiskLane::Key lane_in(const nlohmann::json& in) {
  return {ModelName(in.at("model").get<std::string>()),
          {in.at("source").get<std::string>(), in.at("client").get<std::size_t>()}};
}

// The waiting jobs that have only their images, in the order of their acceptance.
Result<std::map<std::uint64_t, JobId>> list_parkable_jobs(const store::Store& store) {
  std::map<std::uint64_t, JobId> jobs;
  HYPS_CHECK(store.scan_keys(kJobs, [&](std::string_view key) {
    const auto job = decode_job(store.get(key));
    if (job && job->summary.state == JobState::waiting && !job->summary.keeps_newest &&
        !is_internal(job->summary))
      jobs.emplace(job->summary.sequence, job->summary.id);
    return true;
  }));
  // The next start forgets a job whose image a power cut has taken.
  const std::vector<std::string> lost = store.lost_keys();
  std::erase_if(jobs, [&](const auto& job) {
    return std::ranges::count(lost, feature_map_key(job.second, partition::kImageTensor)) > 0;
  });
  return jobs;
}

}  // namespace

protocol::TensorRef ParkedJob::image() const {
  return {partition::kImageTensor, static_cast<std::uint64_t>(image_bytes), record.summary.image};
}

std::string lane_key(const DiskLane::Key& lane) { return kLanes + name_of_lane(lane); }

std::string parked_job_key(const DiskLane::Key& lane, std::uint64_t number) {
  return fmt::format("{}{}/{:016x}", kParkedJobs, name_of_lane(lane), number);
}

// The format is a line of JSON, and then the job's usual record.
Blob encode_parked_job(const ParkedJob& job) {
  nlohmann::json header = json_of_lane(job.lane);
  header["number"] = job.number;
  header["image_bytes"] = job.image_bytes;
  header["discoverable"] = job.record.summary.is_discoverable;
  return Blob::of(dump(header).append("\n").append(encode_job(job.record).text()));
}

Result<ParkedJob> decode_parked_job(const Result<Blob>& record) {
  if (!record) return record.error();
  const std::size_t start = record->text().find('\n') + 1;
  HYPS_TRY(JobRecord job, decode_job(record->slice(start, record->size() - start)));
  try {
    const auto header = parse_json(record->text().substr(0, start));
    job.summary.is_discoverable = header.at("discoverable");
    return ParkedJob{std::move(job), header.at("image_bytes"), lane_in(header),
                     header.at("number")};
  } catch (const nlohmann::json::exception& error) {
    return Error{ErrorKind::corrupt, error.what()};
  }
}

std::pair<std::string, Blob> lane_record(const DiskLane::Key& key, const DiskLane& lane) {
  nlohmann::json out = json_of_lane(key);
  out.update({{"head", lane.head},
              {"tail", lane.tail},
              {"count", lane.count},
              {"bytes", lane.bytes},
              {"last_sequence", lane.last_sequence},
              {"first_loaded", lane.first_loaded.text}});
  return {lane_key(key), Blob::of(dump(out))};
}

Result<std::pair<DiskLane::Key, DiskLane>> decode_lane(const Blob& record) {
  try {
    const auto in = parse_json(record.text());
    return std::pair(lane_in(in), DiskLane{in.at("head"), in.at("tail"), in.at("count"),
                                           in.at("bytes"), in.at("last_sequence"),
                                           JobId(in.at("first_loaded").get<std::string>())});
  } catch (const nlohmann::json::exception& error) {
    return Error{ErrorKind::corrupt, error.what()};
  }
}

void park(ParkedJob& job, DiskLane& lane, store::Batch& batch) {
  const JobId& id = job.record.summary.id;
  job.number = lane.tail++;
  ++lane.count;
  lane.bytes += job.image_bytes + kParkedRecordBytes;
  lane.last_sequence = std::max(lane.last_sequence, job.record.summary.sequence);
  const std::string key = parked_job_key(job.lane, job.number);
  batch.deletes.push_back(job_key(id));
  batch.deletes.push_back(feature_map_ref_key(id, partition::kImageTensor));
  batch.puts.emplace_back(key, encode_parked_job(job));
  batch.puts.emplace_back(kParkedPlaces + id.text, Blob::of(key));
}

void unpark(const ParkedJob& job, DiskLane& lane, store::Batch& batch) {
  const JobId& id = job.record.summary.id;
  --lane.count;
  lane.bytes -= job.image_bytes + kParkedRecordBytes;
  batch.deletes.push_back(parked_job_key(job.lane, job.number));
  batch.deletes.push_back(kParkedPlaces + id.text);
  batch.puts.emplace_back(job_key(id), encode_job(job.record));
  batch.puts.emplace_back(feature_map_ref_key(id, partition::kImageTensor),
                          encode_ref(job.image()));
}

void find_parked_job(const State& s, Io& io, const JobId& id,
                     const std::function<void(const ParkedJob*)>& then) {
  if (s.jobs.lanes().empty() || id.empty() || s.find_summary(id) != nullptr) return then(nullptr);
  io.read(kParkedPlaces + id.text, [&io, then](const Result<Blob>& key) {
    if (!key) return then(nullptr);
    io.read(std::string(key->text()), [then](const Result<Blob>& record) {
      const auto job = decode_parked_job(record);
      then(job ? &*job : nullptr);
    });
  });
}

Status park_backlog(store::Store& store) {
  constexpr std::size_t kJobsLeftInMemory = 1000;
  constexpr std::size_t kMaxLanes = 64;
  constexpr std::size_t kJobsPerSync = 256;
  HYPS_TRY(const auto jobs, list_parkable_jobs(store));
  Lanes lanes;
  HYPS_CHECK(store.scan(kLanes, [&](std::string_view, const Blob& record) {
    if (auto lane = decode_lane(record)) lanes.insert(std::move(*lane));
    return true;
  }));
  std::size_t seen = 0;
  for (const auto& [sequence, id] : jobs) {
    if (++seen <= kJobsLeftInMemory) continue;
    HYPS_TRY(JobRecord record, decode_job(store.get(job_key(id))));
    const auto ref = store.get(feature_map_ref_key(id, partition::kImageTensor));
    if (!ref) continue;
    DiskLane::Key lane{record.summary.model, {record.summary.source, 0}};
    if (!lanes.contains(lane) && lanes.size() >= kMaxLanes) lane.second.first = DiskLane::kShared;
    ParkedJob job{std::move(record), decode_ref_bytes(*ref), lane};
    store::Batch batch;
    park(job, lanes[lane], batch);
    batch.puts.push_back(lane_record(lane, lanes[lane]));
    HYPS_CHECK(store.write(batch));
    if (seen % kJobsPerSync == 0) HYPS_CHECK(store.sync());
  }
  return store.sync();
}

}  // namespace hyps::hub

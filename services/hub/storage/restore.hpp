// All of the store's records, read at start.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/cluster/store/store.hpp"
#include "common/cluster/voting/reputation.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// What the core begins with. Metadata only: feature maps and files stay on disk.
struct Restored {
  struct File {
    FileRecord record;
    std::set<std::uint64_t> parts;  // offsets; of files that are not verified
  };
  std::vector<protocol::ModelRecord> models;
  std::vector<protocol::ModelRecord> successors;
  std::vector<protocol::ModelRecord> plans;
  std::vector<protocol::WorkerInfo> workers;
  std::vector<JobRecord> jobs;  // Finished and announced ones have only their summary.
  std::map<JobId, std::vector<protocol::TensorRef>> checkpoints;  // Of unfinished jobs.
  std::set<JobId> unaccepted;  // A power cut came before their images were synced.
  std::set<JobId> unannounced;
  std::map<JobId, std::int64_t> feature_maps;  // their bytes, of every job that has some
  std::map<Digest, File> files;
  std::map<ModelName, Totals> totals;
  std::map<std::string, std::string> client_records;
  std::map<std::string, std::string> retained_inputs;
  std::map<std::string, std::string> camera_events;
  std::map<std::string, std::string> counts;
  Lanes lanes;
  std::map<std::string, std::string> input_streams;
  OutboxExtent outbox;
  std::string subscribers;
  std::string incidents;
  std::string hour;
  std::string alerts;
  std::string devices;
  std::set<std::string> event_pictures;  // Their keys.
  std::map<WorkerId, protocol::Condition> conditions;
  std::map<WorkerId, std::string> drains;  // The incarnation that was drained, in decimal.
  std::map<WorkerId, voting::Reputation> reputations;
  std::map<std::pair<ModelName, std::string>, std::string> last_answers;  // by source
  std::map<JobId, std::set<PartitionName>> unconfirmed;  // forwarded before the vote
  std::vector<std::string> damaged;  // keys whose records cannot be read; they are left alone
  std::vector<InvariantViolation> violations;  // The latest of this process. They are not stored.
};
Result<Restored> read_records(const store::Store& store);

}  // namespace hyps::hub

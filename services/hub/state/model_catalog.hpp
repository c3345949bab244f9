// ModelCatalog: the deployed models, their pending revisions and their usage.
#pragma once

#include <map>

#include "common/cluster/protocol/manager.hpp"
#include "services/hub/state/demand.hpp"
#include "services/hub/state/job.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

enum class Place { model, successor };  // of a record, under the model's name

struct Totals {  // of a model, since it was first deployed
  std::int64_t done = 0;
  std::int64_t failed = 0;
  std::int64_t superseded = 0;
};

struct ModelUsage {
  Totals totals;
  Demand demand;
  // Those of its latest deployment, which a failed revision no longer lists. Not stored.
  std::vector<protocol::FileRef> deployed_files;
  double mean_image_bytes = 0;
  double reported_image_bytes = 0;  // To managers, which plan by it.
  // The workers whose own sources have sent images, and when they last did.
  std::map<WorkerId, Milliseconds> source_workers;
};

// The records lack routes, bundles and plan_json, which are in the PlanTable.
class ModelCatalog : public Table<ModelName, protocol::ModelRecord> {
 public:
  static constexpr Milliseconds kSourceMemory{600'000};  // Weights are expensive to send again.

  using Table::find;
  [[nodiscard]] const protocol::ModelRecord* find(Place place, const ModelName& name) const {
    return lookup(place == Place::model ? rows_ : successors_, name);
  }
  [[nodiscard]] const auto& current() const { return rows_; }
  [[nodiscard]] const auto& successors() const { return successors_; }
  [[nodiscard]] const ModelUsage& usage(const ModelName& name) const;

  // These three return the files of the records that they replace or remove.
  std::vector<protocol::FileRef> put(Place place, const protocol::ModelRecord& record);
  std::vector<protocol::FileRef> remove_successor(const ModelName& name);
  std::vector<protocol::FileRef> remove(const ModelName& name);

  // These enclose the write of a deployment.
  void begin_deployment() { ++deployments_; }
  void end_deployment() { --deployments_; }
  [[nodiscard]] bool is_deploying() const { return deployments_ > 0; }

  void restore_totals(const ModelName& name, const Totals& totals) { usage_[name].totals = totals; }
  void count_outcome(const ModelName& name, JobState outcome);
  Demand& demand(const ModelName& name) { return usage_[name].demand; }
  // These two return whether the managers should be told.
  bool note_image(const ModelName& name, std::size_t bytes);
  bool note_source_worker(const ModelName& name, const WorkerId& worker, Milliseconds now);

 private:
  std::map<ModelName, protocol::ModelRecord> successors_;
  std::map<ModelName, ModelUsage> usage_;
  int deployments_ = 0;
};

}  // namespace hyps::hub

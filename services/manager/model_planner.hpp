// ModelPlanner: decides when one model is planned, and brings the result to the hub (README.md,
// "Planning"). A model and its successor share a name, and so one planner.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "services/manager/context.hpp"
#include "services/manager/device_changes.hpp"

namespace hyps::manager {

class ModelPlanner {
 public:
  // Why a plan is prepared. The last three replace a plan that serves.
  enum class Reason { deployment, repair, stall, load, devices };

  ModelPlanner(Context& context, ModelName name)
      : c_(context), name_(std::move(name)), changes_(context.config.calm) {}

  void on_new_session();
  // Compares the state with the snapshot, and repeats what the hub has not taken yet.
  void reconcile();
  // Tells the hub what a deployment is waiting for.
  void report_phase();

  [[nodiscard]] std::optional<Reason> reason_to_plan() const;
  [[nodiscard]] std::optional<Reason> reason_to_replan();
  [[nodiscard]] bool is_preparing() const { return std::holds_alternative<Preparing>(state_); }
  // Whether the load has changed since the preparation of a better plan began.
  [[nodiscard]] bool prepares_for_former_load();

  // REQUIRES: one of the functions above has just returned this reason.
  void prepare(Reason reason, WorkNumber work);
  void on(const Prepared& event);
  void on(const PrepareFailed& event);
  // Fails a preparation that has made no progress for too long.
  void on(const Progress& event);
  void on(const protocol::Refused& refused);

 private:
  // What a plan is made from. A result is void once this changes.
  struct Source {
    std::vector<protocol::FileRef> files;
    std::string plan_json;
    bool operator==(const Source&) const = default;
  };
  struct Sends {
    std::optional<Milliseconds> last;
    int count = 0;
  };

  struct Idle {};
  struct Preparing {
    WorkNumber work = 0;
    Reason reason = Reason::deployment;
    Source source;
    std::vector<planning::Device> devices;
    Milliseconds progress_at{0};
    Progress progress = {};
  };
  // The hub is yet to take a plan, or the news that the model is invalid.
  struct Offering {
    Reason reason = Reason::deployment;
    Source source;
    protocol::Message message;
    Milliseconds since{0};
    Sends sends = {};
    std::string refusal = {};
  };
  // A first plan needs other workers, or failed for a transient reason.
  struct Waiting {
    Source source;
    protocol::ModelWait waits_for;
    std::string problem;
    std::string workers;
    Milliseconds retry_at = Milliseconds::max();
    Sends sends = {};
  };

  // What the hub is told about a deployment that has no plan yet.
  struct Report {
    std::vector<protocol::FileRef> files;
    Milliseconds due{0};
    bool is_shown = false;     // The hub shows a phase in place of the model's own problem.
    std::string failure = {};  // Why the previous attempt failed.
  };

  struct Stall {
    PlanId plan;
    std::optional<Milliseconds> due = {};  // It is set while the plan is too large.
    std::string tried = {};                // The workers for which a new plan was last sought.
  };

  // The record for which this reason could hold, or null.
  [[nodiscard]] const protocol::ModelRecord* record_for(Reason reason) const;
  [[nodiscard]] Source source_of(const protocol::ModelRecord& model) const;
  [[nodiscard]] std::string describe_workers() const;
  [[nodiscard]] std::string describe_phase() const;
  void note_failure(Reason reason, const Source& source, const std::string& message);

  void continue_offering(Offering& offer);
  [[nodiscard]] bool is_wanted(const Offering& offer) const;
  void continue_waiting(Waiting& waiting);
  void send(const protocol::Message& message, Sends& sends);

  void watch_for_stall();
  [[nodiscard]] bool load_calls_for_new_plan(const protocol::ModelRecord& model);
  void keep_plan(const Preparing& work, const PrepareFailed& event);
  [[nodiscard]] Milliseconds much_later() const;

  Context& c_;
  const ModelName name_;
  std::variant<Idle, Preparing, Offering, Waiting> state_;
  Milliseconds repair_at_{0};
  Report report_;
  Stall stall_;
  std::string objective_;  // The objective of the latest preparation.
  Milliseconds objective_expires_at_ = Milliseconds::max();
  std::string former_stream_json_;          // The deployment's latest plan for a stream.
  int refusals_ = 0;                        // How often the current stream was refused a new plan.
  std::size_t planned_devices_ = SIZE_MAX;  // How many the latest plan was made for, if known.
  DeviceChanges changes_;
};

}  // namespace hyps::manager

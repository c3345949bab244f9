// The manager as a pure state machine; README.md tells its states and rules. All it remembers may
// be forgotten at any time without harm.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/time.hpp"
#include "common/plan/partition/plan.hpp"
#include "services/manager/events.hpp"
#include "services/manager/hub_view.hpp"
#include "services/manager/improvement.hpp"
#include "services/manager/routes.hpp"

namespace hyps::manager {

struct CoreConfig {
  std::string id = "manager";
  Milliseconds settle{3000};  // after the connection or hub came up: unheard workers keep theirs
  Milliseconds calm{30'000};  // that long devices are as they are before plans follow them
};

class Core {
 public:
  explicit Core(CoreConfig config) : config_(std::move(config)), improvement_(config_.calm) {}

  Effects step(const Event& event, Now now);

 private:
  static constexpr Milliseconds kResend{3000};  // a decision the snapshot does not show

  // What a decision was made from; it is void when this changes.
  struct Basis {
    std::vector<protocol::FileRef> files;
    std::string wanted_plan_json;
    std::string wanted_replication;
    std::string wanted_objective;
    bool operator==(const Basis&) const = default;
  };
  struct Preparing {
    WorkNumber work = 0;
    ModelName model;
    Basis basis;
    std::vector<planning::Device> devices;
    bool repair = false;    // of a plan whose bundles are gone
    bool improves = false;  // of one that runs, if there is a better one now
  };
  struct Outcome {  // of a preparation
    Basis basis;
    std::optional<protocol::Message> message;  // SetPlan or ModelFailed; of a failed repair: none
    std::optional<Milliseconds> sent;
    int sends = 0;
    bool final = true;                     // planned, or failed for good
    std::string devices;                   // else: tried again when these change
    std::optional<Milliseconds> retry_at;  // or at this time
  };
  struct SentRoutes {
    Routing routing;
    Milliseconds at{0};
  };

  void on(const Connected& event);
  void on(const Disconnected& event);
  void on(const HubOnline& event);
  void on(const Received& event);
  void on(const Prepared& event);
  void on(const PrepareFailed& event);
  void on(const Tick& event);

  void say_hello();
  void begin_session();
  // Compares what should be with what the snapshot shows, and says the difference.
  void reconcile();
  [[nodiscard]] bool knows_all_workers() const;
  void forget_removed();
  void prepare(const protocol::ModelRecord& model);
  [[nodiscard]] bool has_answer(const protocol::ModelRecord& model);
  [[nodiscard]] Basis basis_of(const protocol::ModelRecord& model) const;
  // It has no plan; or one whose bundles are gone from the hub.
  [[nodiscard]] bool wants_preparation(const protocol::ModelRecord& model) const;
  [[nodiscard]] bool wants_repair(const protocol::ModelRecord& model) const;
  void tell(const protocol::ModelRecord& model, Outcome& outcome);
  // A better plan for a model that runs: looks for one, and says it until the hub has it.
  void improve(const protocol::ModelRecord& model);
  void tell_improvements();
  // The objective that was given or, by default, the one that the model's load calls for.
  [[nodiscard]] std::string objective_of(const protocol::ModelRecord& model) const;
  [[nodiscard]] bool load_calls_for_new_plan(const protocol::ModelRecord& model);
  // Whether the model's plan is too large for the remaining workers, and it is time to replace it.
  [[nodiscard]] bool stall_calls_for_new_plan(const protocol::ModelRecord& model,
                                              const std::vector<planning::Device>& devices);
  void place_all();
  [[nodiscard]] std::vector<PartitionName> late_of(const protocol::ModelRecord& model) const;
  // The first that no route has had.
  [[nodiscard]] Epoch epoch_after(const Routing& routing) const;
  // What models hold on each worker, in routes of at least each priority.
  struct Usage {
    Held essential;
    Held with_helpers;
    Held with_copies;
    void add(const Usage& other, int times);
  };
  [[nodiscard]] Usage usage_of(const protocol::ModelRecord& model,
                               const partition::Plan& plan) const;
  void place(const protocol::ModelRecord& model, partition::Plan plan, const Usage& others);
  // What the hub has, or will have once our last message is there.
  [[nodiscard]] Routing current_routing(const protocol::ModelRecord& model) const;
  [[nodiscard]] const partition::Plan* plan_of(const protocol::ModelRecord& model);
  void keep_outcome(Outcome outcome);
  void publish(protocol::Message message);
  void log(Log::Level level, std::string_view event, runtime::Fields fields);

  const CoreConfig config_;
  bool connected_ = false;
  Milliseconds settled_at_{0};
  Milliseconds last_hello_{0};
  HubView hub_;
  struct Considered {
    std::string objective;
    Milliseconds retry_at = Milliseconds::max();
  };
  std::map<ModelName, Considered> considered_;  // What each model was last planned for.
  struct Stall {
    PlanId plan;
    std::optional<Milliseconds> due = {};  // It is set while the plan is too large.
    std::string tried = {};                // The devices for which a new plan was last sought.
  };
  std::map<ModelName, Stall> stalls_;
  std::optional<Preparing> preparing_;
  std::map<ModelName, Outcome> outcomes_;
  std::map<ModelName, Outcome> improvements_;
  Improvement improvement_;
  std::map<PlanId, partition::Plan> plans_;
  std::map<PlanId, SentRoutes> sent_routes_;
  std::optional<Milliseconds> placing_due_;  // nothing: all is where it should be
  Epoch max_epoch_ = 0;
  WorkNumber last_work_ = 0;
  Now now_;
  Effects effects_;
};

}  // namespace hyps::manager

// Core: the manager as a pure state machine (README.md). It may forget all its state at any time.
#pragma once

#include <map>

#include "services/manager/context.hpp"
#include "services/manager/model_planner.hpp"
#include "services/manager/placer.hpp"

namespace hyps::manager {

class Core {
 public:
  explicit Core(CoreConfig config) : c_(std::move(config)) {}
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  Effects step(const Event& event, Now now);

 private:
  void on(const Connected& event);
  void on(const Disconnected& event);
  void on(const HubOnline& event);
  void on(const Received& event);
  void on(const Prepared& event);
  void on(const PrepareFailed& event);
  void on(const Progress& event);
  void on(const Tick& event);

  void begin_session();
  void say_hello();
  void reconcile();
  void start_preparation();

  Context c_;
  std::map<ModelName, ModelPlanner> planners_;
  Placer placer_{c_};
  bool is_connected_ = false;
  Milliseconds last_hello_{0};
  WorkNumber last_work_ = 0;
};

}  // namespace hyps::manager

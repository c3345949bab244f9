// Harm done to a cluster under load, and what comes of it. One thread; the harm ends with the
// object, whatever happens.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/cli/chaos/load.hpp"
#include "services/cli/chaos/nodes.hpp"
#include "services/cli/chaos/plain_clients.hpp"
#include "services/cli/chaos/timeline.hpp"
#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

struct Fault {
  std::string what;  // "kill", "pause", "slow" or "corrupt"
  std::string node;
  int percent = 0;           // of slow
  std::string step = "all";  // of corrupt
};

class Experiment {
 public:
  struct Options {
    std::string model;  // empty: the only one
    std::vector<std::string> images;
    int jobs_open = 4;
    bool no_jobs = false;  // only what others ask is looked at
  };

  static Result<std::unique_ptr<Experiment>> make(const Cli& cli, std::unique_ptr<Nodes> nodes,
                                                  const Options& options);
  ~Experiment();
  Experiment(const Experiment&) = delete;
  Experiment& operator=(const Experiment&) = delete;

  // Undisturbed: what answers are right, how fast they come.
  Status learn(Milliseconds time);
  Status begin(const Fault& fault);
  // Whatever was paused or slowed goes on; `revive`: a killed or corrupted worker is healed too.
  Status end(bool revive);
  void work_for(Milliseconds time);
  // No new jobs until all are answered, or the time is up.
  // Goes on until a worker has found a changed weight.
  void await_self_check(const std::string& node, Milliseconds patience);
  void finish(Milliseconds patience);

  [[nodiscard]] const ChaosTimeline& timeline() const { return timeline_; }
  [[nodiscard]] Nodes& nodes() { return *nodes_; }
  struct Move {
    std::string partition;
    std::string from;  // Both are lists of workers.
    std::string to;
  };
  struct Summary {
    ChaosLoad::Counts jobs;
    std::string first_error;
    double pause_before_ms = 0;   // longest between two answers, undisturbed
    double pause_ms = 0;          // and since
    double first_answer_ms = -1;  // to a job that was asked after the first fault
    std::vector<Move> moved;
    ChaosLoad::Counts once;  // The images that were published once, without a job ID.
    std::vector<std::string> quarantined;
    std::int64_t outvoted = 0;  // Outputs that were proven wrong since the first fault.
  };
  Summary summary();

 private:
  Experiment(std::unique_ptr<Client> client, std::unique_ptr<Nodes> nodes, const Options& options)
      : client_(std::move(client)), nodes_(std::move(nodes)), options_(options) {}

  Status load_payloads();
  Status connect_plain_clients(const Cli& cli);
  [[nodiscard]] double now_ms() const;
  void ask();
  std::uint64_t count_weight_faults();
  void read_reputations(Summary& summary);
  void publish_once_if_due();
  void take_plain_results();
  void publish(const Question& question);
  void ask_again_if_due();
  void take(const bus::Message& message);
  void pump(double until_ms);
  std::map<std::string, std::string> placement();

  std::unique_ptr<Client> client_;
  std::unique_ptr<Nodes> nodes_;
  Options options_;
  const std::string run_ = "chaos-" + random_name().substr(0, 6);  // its jobs begin so
  std::optional<ChaosLoad> load_;
  std::optional<PlainClients> plain_;
  ChaosTimeline timeline_;
  std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
  bool asking_ = true;
  int connections_ = 0;
  double ask_again_ms_ = 0;
  double publish_once_ms_ = 0;
  std::int64_t outvoted_before_ = 0;
  std::uint64_t weight_faults_before_ = 0;
  double learned_from_ms_ = 0;
  std::optional<double> harm_ms_;  // the first fault's time
  double worked_until_ms_ = 0;     // while jobs came
  double pause_before_ms_ = 0;
  std::optional<Fault> fault_;  // that has not ended
  std::map<std::string, std::string> placed_;
};

}  // namespace hyps::cli

// A hub's core and real driver with a disk, workers, a manager and users, in one thread and with
// its own clock.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "fake_worker.hpp"
#include "test_ports.hpp"
#include "tests/support/disk.hpp"

namespace hyps::hub {

inline const ModelName kNet("net");
inline const Peer kVoter{bus::Role::voter, "v1"};

// What a liar says in its place.
inline Blob wrong(const Blob& right) { return Blob::of("wrong " + std::string(right.text())); }

// ingest → v01 → h02.0, h02.1 → v03 → report
partition::Plan diamond_plan(const std::string& model = "net");

// ingest → v01 → report
partition::Plan uncut_plan();

// Changes the feature map's type to uint8 in all partitions.
void send_as_levels(partition::Plan& plan, const std::string& tensor);

// The heartbeat of a gateway without cameras, with these further keys of its health.
Blob heartbeat_with(nlohmann::json health);

// All tasks and jobs count, though they are small: what tests are about that count them.
inline Config counted_config() {
  Config config;
  config.bytes_in_flight = 0;
  config.worker_ahead_ms = 0;
  return config;
}

inline Config unchecked_config() {
  Config config = counted_config();
  config.background_check_ms = 0;
  return config;
}

class World : bus::Outlet, Rounds::Witness {
 public:
  World();
  explicit World(Config configuration);
  ~World() override;

  // ---- the hub ----
  void step(const Event& event);  // and all that follows from it inside the hub
  // Within a round: nothing is settled yet.
  void step_unsettled(const Event& event);
  // As one round: what they write is written together. REQUIRES: all of them overlap.
  void step_together(const std::vector<Event>& events);
  void advance(int ms);  // and tick
  void crash_hub(std::size_t unsynced_kept = 0);
  void start_hub();  // connected
  [[nodiscard]] bool hub_alive() const { return rounds_ != nullptr; }
  [[nodiscard]] const State& state() const { return rounds_->state(); }

  // ---- the others ----
  // Uploads model.json, unless the settings are the defaults, and deploys it with the other files.
  // Returns all of them.
  std::vector<protocol::FileRef> send_deploy(const ModelName& name,
                                             std::vector<protocol::FileRef> files,
                                             const protocol::ModelSpec& spec,
                                             const std::string& origin = {});
  void deploy();  // files, model, plan, routes over the workers
  void add_worker(const std::string& id, bool safe);
  void kill_worker(const std::string& id);  // the broker tells
  void start_worker(const std::string& id);
  // The ID of `plan`, which is longer if an earlier revision has the same plan.
  [[nodiscard]] PlanId plan_id() const;
  void route_all();  // the manager places every partition on a worker that is alive
  void load_next();  // workers have loaded what was deployed over a model: it takes over
  void infer(const std::string& job_id, const std::string& image = "image",
             const std::string& response_topic = {});
  void request(const protocol::Message& message);  // of the client
  nlohmann::json query(const std::string& what, const std::string& name = {});
  void start_voter();
  void from_manager(const protocol::Message& message);
  void from_worker(const std::string& id, const protocol::Message& message);

  // ---- the network: what is under way, in order ----
  struct Packet {
    bool to_hub = false;
    Event event;         // to the hub
    std::string worker;  // to or from
    // to a worker:
    std::optional<protocol::Message> message;
    std::optional<SendCheckpoint> checkpoint;  // What the stream is, unless it is a relay.
    bus::Source stream = {};
  };
  bool deliver_next();               // false: nothing under way
  void deliver(Packet packet);       // any one
  void settle(int max_ms = 20'000);  // delivers, ticks and beats until all jobs are finished
  void run_dry();                    // delivers what is under way, without time passing
  void pass(int ms);                 // The same while workers beat, whether or not jobs are left.
  void beat();                       // a heartbeat of each worker
  std::deque<Packet> network;

  // ---- what was seen ----
  [[nodiscard]] protocol::Snapshot snapshot() const;  // The latest.
  [[nodiscard]] std::vector<nlohmann::json> answers(const std::string& job) const;
  [[nodiscard]] std::vector<nlohmann::json> events(const std::string& job,
                                                   const std::string& event) const;
  [[nodiscard]] std::string expected_top(const std::string& image) const;
  [[nodiscard]] std::size_t times_sent(const std::string& tensor) const;     // once stored
  [[nodiscard]] std::size_t times_relayed(const std::string& tensor) const;  // while it arrived
  [[nodiscard]] int computed(const std::string& job, const std::string& partition) const;

  Config config = counted_config();
  partition::Plan plan = diamond_plan();
  bool disk_syncs = true;        // If false, the test completes each Sync itself.
  bool checks_each_step = true;  // Checking the invariants takes long with thousands of jobs.
  bool voter_alive = true;
  bool deploys_fast = false;
  bool broker_acknowledges = true;        // answers
  std::vector<std::string> asked_voters;  // one entry a ballot
  std::vector<protocol::Ballot> ballots;  // as shown to voters
  std::vector<bus::Arrival> values;       // the same
  std::vector<protocol::TaskKey> values_stopped;
  test::Disk disk;

  bool disk_buffers = false;  // Writes are reported as still waiting for a slow disk.
  int syncs = 0;
  Now now{Milliseconds(1'000'000), 1'700'000'000'000};
  std::map<std::string, FakeWorker> workers;
  std::set<std::string> alive;
  std::map<std::string, bool> zones;
  std::vector<Publish> published;
  std::vector<protocol::Message> to_client;
  std::vector<protocol::Message> to_manager;
  std::vector<Log> logs;
  std::vector<SendCheckpoint> checkpoints;  // sent
  std::vector<StartRelay> relays_begun;
  std::map<std::uint64_t, StartRelay> relays;  // going on
  std::vector<std::string> backups;            // begun
  std::vector<std::string> backup_parts;
  int dropped_backups = 0;
  std::vector<Blob> shrinking;                                         // begun
  std::vector<PostWebhook> webhooks;                                   // The test replies.
  int reclaims = 0;                                                    // begun
  std::map<std::pair<std::string, std::string>, int> computed_before;  // by workers that died
  std::vector<std::string> violations;
  std::vector<InvariantViolation> hub_violations;  // What a starting hub is told of earlier ones.

 private:
  Status publish(bus::Message message) override;
  Status send(std::string topic, bus::Source source) override;
  void wake() override {}
  void before(const Event& /*event*/) override {}
  void before(const Effect& effect) override;
  void after(const Event& event, bool had_effects) override;

  Rounds::Ports ports();
  void end_round();
  void receive(const Peer& to, const protocol::Message& message);
  void assemble(const Event& event);
  void note_publication(const bus::Message& message);
  bool is_stored(const JobId& job, const std::string& tensor);
  void check_run(const protocol::TaskAssignment::Step& run);
  void send_to_hub(const std::string& worker, std::vector<Event> events);

  std::unique_ptr<bus::Inbox> inbox_;
  std::unique_ptr<Rounds> rounds_;
  std::deque<std::function<Event()>> background_;
  std::deque<Effect> streams_;  // The effects whose streams the bus has not been given yet.
  std::map<std::uint64_t, bus::Source> relay_sources_;
  std::uint64_t seed_ = 1;
  Epoch epoch_ = 1;
};

}  // namespace hyps::hub

// Site: one cluster in virtual time, in one thread. Its manager, its workers and all of its hub but
// threads and disk are the real ones, with encoded packets between them that are a millisecond on
// their way. What workers compute takes no time.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/cluster/messaging/inbox.hpp"
#include "common/cluster/transport/bus.hpp"
#include "common/plan/partition/plan.hpp"
#include "services/hub/driver/rounds.hpp"
#include "services/manager/core.hpp"
#include "services/worker/computer.hpp"
#include "services/worker/core.hpp"
#include "tests/sim/cluster/scheduler.hpp"

namespace hyps::bench {

class Site;

// A worker: its core, and what its shell does.
class Member {
 public:
  Member(Site& site, const worker::CoreConfig& config);
  virtual ~Member() = default;
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  void tell(const worker::Event& event);
  [[nodiscard]] const std::string& id() const { return id_; }

 protected:
  // What the core wants loaded or computed; answered by tell().
  virtual void work(const worker::Work& work);
  [[nodiscard]] const partition::Partition& partition_of(worker::Serial serial) const {
    return *loaded_.at(serial);
  }
  Site& site_;

 private:
  friend struct MemberActs;
  friend struct MemberWorks;
  void say(const protocol::Message& message);
  void send(const worker::SendTensor& tensor);
  void leave();

  const std::string id_;
  worker::Core core_;
  bus::Inbox inbox_;
  std::deque<worker::Event> events_;
  std::vector<Blob> frames_;  // of the step going on
  bool only_beats_ = true;
  std::map<worker::Serial, const partition::Partition*> loaded_;
};

class Site final : public bus::Outlet {
 public:
  struct Counts {
    std::int64_t packets = 0;  // to and from the hub, heartbeats not counted
    double jobs_ms = 0;        // of the hub's processor, for these
    double beats_ms = 0;       // for heartbeats, and for looking who is there
    double manager_ms = 0;     // of the manager's
  };
  // A model's first and last feature map. Names of three letters: what is computed here has the
  // size of nine floats then.
  struct Ends {
    std::string first;
    std::string last;
  };

  // `pieces`: in so many partitions, besides reading and answering, models are cut here. `mark`:
  // a letter for the maps between them, which no other level has.
  Site(sim::Scheduler& clock, std::size_t most_workers, int pieces, char mark);
  ~Site() override;
  void stop();  // all at once, and for good

  void add(std::unique_ptr<Member> member);
  void lose(const std::string& member);  // it falls silent
  // As a client whose address this is.
  protocol::FileRef upload(const std::string& client, const std::string& text);
  void say(const std::string& client, const protocol::Message& message);
  void expect(const ModelName& model, Ends ends) { ends_[model] = std::move(ends); }

  // To the hub.
  void send_to_hub(bus::Message message, bool is_beat = false);
  void beat(std::string topic, Blob frame) { beats_.emplace_back(std::move(topic), frame); }
  // What the hub says there.
  void listen(const std::string& topic, std::function<void(bus::Message)> hear);

  [[nodiscard]] sim::Scheduler& clock() { return clock_; }
  [[nodiscard]] Now now() const;
  [[nodiscard]] const partition::Partition& find(const protocol::AssignedPartition& what) const;
  // Who has the model's first piece; empty: nobody.
  [[nodiscard]] std::string first_worker() const;
  [[nodiscard]] bool stopped() const { return stopped_; }
  // What the hub's memory is; there is no hub afterwards.
  std::size_t measure_memory();
  Counts counts;

  Status publish(bus::Message message) override;
  Status send(std::string topic, bus::Source source) override;
  void wake() override {}

 private:
  struct Hub;
  void tick();
  void end_round();
  void manage(const manager::Event& event);
  void prepare(const manager::PrepareModel& order);
  [[nodiscard]] partition::Plan cut(const manager::PrepareModel& order) const;

  sim::Scheduler& clock_;
  const int pieces_;
  const char mark_;
  std::unique_ptr<Hub> hub_;
  manager::Core manager_;
  std::vector<std::unique_ptr<Member>> members_;
  std::unordered_map<std::string, std::function<void(bus::Message)>> hearers_;  // by topic
  std::vector<std::pair<std::string, Blob>> beats_;
  std::map<ModelName, Ends> ends_;
  std::map<PlanId, partition::Plan> plans_;
  std::size_t ticks_ = 0;
  bool round_is_open_ = false;
  bool round_has_jobs_ = false;
  bool stopped_ = false;
};

}  // namespace hyps::bench

// A fixture with three workers that each hold a copy of an uncut network.
#pragma once

#include <gmock/gmock.h>

#include "tests/unit/hub/world.hpp"

namespace hyps::hub {

class Copies : public testing::Test {
 protected:
  explicit Copies(const Config& config = counted_config()) : w(config) {
    w.plan = uncut_plan();
    for (const char* id : {"w1", "w2", "w3"}) {
      w.add_worker(id, true);
      w.run_dry();
      w.workers.at(id).fuses = true;
      w.workers.at(id).input_timeout = Milliseconds(60'000);
      w.workers.at(id).compute_us = 1'000'000;
      for (const Event& event : w.workers.at(id).hello()) w.step(event);
    }
    w.deploy();
    protocol::SetRoutes copies{w.plan.id(), {}, ""};
    for (const auto& part : w.plan.partitions) {
      for (const auto& id : w.alive) copies.routes.push_back({part.name, WorkerId(id), 100});
    }
    w.from_manager(copies);
    pass(200);
    w.infer("warm");
    w.settle();
  }

  void send(const std::string& job, const std::string& keep = "all",
            const std::string& durability = "") {
    UserInput input{kNet, Blob::copy_of(std::string("image")), job, {}, {}, "door", keep};
    input.durability = durability;
    w.step(input);
  }

  // A worker's result arrives after the time that it reports, one task after another.
  void pass(int ms) {
    for (; ms > 0; ms -= 50) {
      while (!w.network.empty()) {
        World::Packet packet = std::move(w.network.front());
        w.network.pop_front();
        if (!packet.checkpoint) {
          w.deliver(std::move(packet));
          continue;
        }
        Milliseconds& free_at = free_at_[packet.worker];
        free_at = std::max(free_at, w.now.steady) +
                  Milliseconds(w.workers.at(packet.worker).compute_us / 1000);
        computing_.emplace(free_at, std::move(packet));
      }
      w.advance(50);
      while (!computing_.empty() && computing_.begin()->first <= w.now.steady) {
        finish_next();
      }
      w.beat();
    }
  }
  // The worker's link delivers nothing for this long.
  void stall(const std::string& worker, int ms) {
    free_at_[worker] = w.now.steady + Milliseconds(ms);
  }

  std::string worker_of(const std::string& job) const {
    const auto stored = w.events(job, "stored");
    return stored.empty() ? "" : stored.back()["worker"];
  }

  World w;

 private:
  void finish_next() {
    const World::Packet packet = std::move(computing_.extract(computing_.begin()).mapped());
    if (!w.alive.contains(packet.worker)) return;
    const SendCheckpoint& input = *packet.checkpoint;
    for (const Event& event : w.workers.at(packet.worker)
                                  .on_input(input.task, input.epoch, input.tensor.tensor,
                                            Blob::copy_of(std::string("image")), w.now.steady)) {
      w.step(event);
    }
  }

  std::map<std::string, Milliseconds> free_at_;
  std::multimap<Milliseconds, World::Packet> computing_;
};

}  // namespace hyps::hub

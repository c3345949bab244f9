// A fake hub, an inbox and a shell of sorts around a worker's core.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "common/base/digest.hpp"
#include "common/cluster/messaging/inbox.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "services/worker/core.hpp"

namespace hyps::worker::testing {

inline constexpr std::uint64_t kIncarnation = 77;

inline protocol::TaskKey task_key(const std::string& partition, const std::string& job = "j1") {
  return {JobId(job), PlanId("m@1"), PartitionName(partition)};
}

inline Blob blob(const std::string& text) { return Blob::copy_of(text); }

inline protocol::TensorRef ref(const std::string& tensor, const std::string& content) {
  return {tensor, content.size(), digest_of(content)};
}

inline protocol::AssignedPartition assigned(const std::string& partition, std::uint64_t memory = 10,
                                            Epoch epoch = 1) {
  protocol::FileRef file{"model.onnx", 5, digest_of(partition)};
  return {PlanId("m@1"), PartitionName(partition), "vertical", memory, {file}, epoch};
}

inline CoreConfig config(std::uint64_t memory = 100) {
  CoreConfig config;
  config.info.id = WorkerId("w1");
  config.info.incarnation = kIncarnation;
  config.info.memory_bytes = memory;
  config.limits = {8, 1000};
  return config;
}

template <typename T>
std::vector<T> effects_of(const Effects& effects) {
  std::vector<T> found;
  for (const Effect& effect : effects) {
    if (const T* it = std::get_if<T>(&effect)) found.push_back(*it);
  }
  return found;
}

template <typename T>
std::vector<T> published(const Effects& effects) {
  std::vector<T> found;
  for (const Publish& publish : effects_of<Publish>(effects)) {
    if (const T* it = std::get_if<T>(&publish.message)) found.push_back(*it);
  }
  return found;
}

class World {
 public:
  explicit World(const CoreConfig& configuration = config())
      : core(configuration), inbox_(kFromHub, Core::arriving(configuration), [this](auto news) {
          std::visit(Hear{*this}, news);
        }) {}

  Effects send(const Event& event) {
    const bool is_interrupted =
        std::holds_alternative<Disconnected>(event) || std::holds_alternative<HubOnline>(event);
    if (is_interrupted) inbox_.drop_all();
    Effects effects = core.step(event, now);
    for (const Drop& unwanted : effects_of<Drop>(effects)) {
      inbox_.drop(bus::kHub, unwanted.stream);
    }
    all.insert(all.end(), effects.begin(), effects.end());
    return effects;
  }
  // What the hub says, by the inbox.
  Effects receive(const protocol::Message& message) {
    const std::size_t before = all.size();
    inbox_.take({.topic = kFromHub, .payload = protocol::encode(message)}, now.steady);
    return {all.begin() + static_cast<std::ptrdiff_t>(before), all.end()};
  }
  Effects pass(int ms) {
    now.steady += Milliseconds(ms);
    inbox_.drop_silent(now.steady);
    return send(Tick{});
  }
  // Whether memory is held for this feature map, of which a part is here.
  [[nodiscard]] bool is_coming(std::uint64_t stream) const {
    return inbox_.find(bus::kHub, stream) != nullptr;
  }

  Effects assign(std::vector<protocol::AssignedPartition> partitions) {
    return receive(protocol::Assign{kIncarnation, std::move(partitions)});
  }
  Effects run(const std::string& partition, const std::vector<protocol::TensorRef>& inputs,
              Epoch epoch = 1, const std::string& job = "j1") {
    return receive(protocol::TaskAssignment{{{task_key(partition, job), epoch, inputs}}});
  }
  // The whole tensor as one chunk.
  Effects tensor(const std::string& partition, const std::string& tensor_name,
                 const std::string& content, Epoch epoch = 1, const std::string& job = "j1") {
    return receive(protocol::Chunk{++stream_, task_key(partition, job), epoch, tensor_name, 0,
                                   content.size(), blob(content)});
  }

  // Answers every Fetch and Load in `effects`, and what follows from them, until only work that
  // takes an input is left; gives the Compute, if there was one.
  std::vector<Compute> settle(Effects effects) {
    std::vector<Compute> computes;
    for (std::size_t i = 0; i < effects.size(); ++i) {
      Effects more;
      if (const auto* fetch = std::get_if<Fetch>(&effects[i])) more = send(Fetched{fetch->serial});
      if (const auto* load = std::get_if<Load>(&effects[i])) {
        more = send(Loaded{load->serial, 9, 5});
      }
      if (const auto* compute = std::get_if<Compute>(&effects[i])) computes.push_back(*compute);
      effects.insert(effects.end(), more.begin(), more.end());
    }
    return computes;
  }
  // Connected, with these partitions loaded as far as they fit.
  void ready(std::vector<protocol::AssignedPartition> partitions) {
    send(Connected{});
    settle(assign(std::move(partitions)));
    all.clear();
  }

  Effects computed(const Compute& compute, const std::string& output = "result") {
    return send(Computed{compute.items.at(0).task, {{ref("y", output), blob(output)}}, 7});
  }

  Core core;
  Now now;
  Effects all;

 private:
  static constexpr const char* kFromHub = "hyps/w/w1/in";
  struct Hear {
    World& world;
    void operator()(const bus::FromPeer& e) const { world.send(Received{e.message}); }
    void operator()(const bus::FrameDropped& e) const { world.send(Malformed{e.reason}); }
    void operator()(const bus::UserInput&) const {}
    void operator()(const bus::OtherProtocol&) const {}
    void operator()(const bus::UserQuery&) const {}
    void operator()(const bus::ForeignMessage&) const {}
    void operator()(const bus::PeerStatus&) const {}
    template <typename Tensor>
    void operator()(const Tensor& e) const {
      world.send(e);
    }
  };

  bus::Inbox inbox_;
  std::uint64_t stream_ = 0;
};

}  // namespace hyps::worker::testing

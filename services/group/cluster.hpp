// Cluster: the core's hands. A client of the own hub that computes partitions for a worker's core;
// runs on a thread of its own.
#pragma once

#include <atomic>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/cluster/messaging/hub_link.hpp"
#include "common/cluster/runtime/file_transfer.hpp"
#include "services/group/core.hpp"
#include "services/worker/computer.hpp"

namespace hyps::group {

class Cluster {
 public:
  // `client`: its address below hyps/c/, "manager/group".
  Cluster(CoreConfig core, std::string client, std::unique_ptr<bus::Bus> bus);

  void run(const std::atomic<bool>& stopped);

  // What the parent is to be told; nullopt: there is no cluster that could compute. Thread-safe.
  [[nodiscard]] std::optional<Capacity> capacity() const;

  // For one worker's core at a time; thread-safe.
  void serve(std::filesystem::path files, std::function<void(worker::Event)> tell);
  void add(const worker::Work& work);
  void leave();  // nothing is told afterwards

 private:
  struct Bundle {
    std::filesystem::path folder;
    std::vector<protocol::FileRef> files;
  };
  struct Sending {
    runtime::FileUploader uploader;
    std::vector<protocol::FileRef> files;
  };

  [[nodiscard]] bus::HubLink::Handlers handlers();
  void handle(Result<protocol::Message> message);
  void on_tensor(const bus::TensorNews& news);
  void tick();
  void step(const Event& event);
  void load(const worker::Load& load);
  void end_uploads();

  void perform(const Publish& effect) { link_.publish(effect.message); }
  void perform(const Submit& effect);
  void perform(const Upload& effect);
  void perform(const Tell& effect);
  void perform(const Log& effect) { runtime::log(effect); }

  const std::string answers_;  // the topic
  const bool any_zone_;
  Core core_;
  bus::HubLink link_;
  std::map<ModelName, Bundle> bundles_;  // of loads; by the name the model gets
  std::map<ModelName, Sending> sending_;
  std::uint64_t next_stream_;

  mutable std::mutex mutex_;  // guards what follows
  std::optional<Capacity> capacity_;
  std::filesystem::path files_;
  std::function<void(worker::Event)> tell_;
};

}  // namespace hyps::group

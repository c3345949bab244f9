// Follows the hub's orders within a worker's process: it tries to reach servers, and runs a further
// worker for each one that it hosts.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <memory>

#include "common/cluster/protocol/accelerators.hpp"
#include "common/cluster/runtime/config.hpp"

namespace hyps::accelerators {

class Host {
 public:
  struct Options {
    runtime::BrokerConfig broker;  // The hosting worker's.
    std::filesystem::path cache_folder;
    std::function<void(const protocol::AcceleratorReport&)>
        send;  // To the hub. It is called on any thread.
  };
  explicit Host(Options options);
  ~Host();
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  // These two never wait for a server.
  void take(const protocol::AcceleratorSample& sample);
  void follow(const protocol::AcceleratorOrders& orders);

 private:
  class Station;
  const Options options_;
  std::map<std::string, std::unique_ptr<Station>> stations_;
};

}  // namespace hyps::accelerators

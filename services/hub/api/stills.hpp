// Holds the images and results of MQTT cameras until their gateways have fetched them.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

class Stills {
 public:
  Stills(const State& state, Io& io) : s_(state), io_(io) {}

  void add(const Finished& job);
  // `cursor` is CAMERA/JOB. This drops that job's still, and returns the camera's next one.
  std::string next(const std::string& cursor);

 private:
  struct Entry {
    std::string camera;
    JobId job;
    Milliseconds accepted_at;
    std::string outcome;
    Blob image;
  };
  void trim();

  const State& s_;
  Io& io_;
  std::deque<Entry> entries_;
};

}  // namespace hyps::hub

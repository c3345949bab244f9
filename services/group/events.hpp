// What the group's core is told and what it wants done.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/plan/bundle/manifest.hpp"
#include "services/group/standing.hpp"
#include "services/worker/events.hpp"

namespace hyps::group {

// ---- events ---------------------------------------------------------------------------------

struct Connected {};  // to the own broker, or its hub came up
struct Load {         // a partition that is to be a model here
  worker::Serial serial = 0;
  ModelName model;
  bundle::Manifest manifest;
};
struct Left {};    // nobody waits for anything any more
struct Uploaded {  // the files of a model are in the own hub
  ModelName model;
  std::vector<protocol::FileRef> files;
  std::string spec = {};  // The content of model.json.
};
struct NotUploaded {
  ModelName model;
  std::string message;
};
struct Answered {  // of a job: the JSON that users get
  Blob text;
};
struct Received {  // Reply and Refused
  protocol::Message message;
};
struct OutputArrived {
  JobId job;
  std::string tensor;
  Blob data;
};
struct OutputLost {
  JobId job;
  std::string tensor;
};
struct Tick {};
using Event = std::variant<Connected, Load, worker::Unload, worker::Compute, Left, Uploaded,
                           NotUploaded, Answered, Received, OutputArrived, OutputLost, Tick>;

// ---- effects ----------------------------------------------------------------------------------

struct Publish {  // to the own hub
  protocol::Message message;
};
struct Submit {  // the same, as a job; answered by Answered
  JobId job;
  ModelName model;
  Blob input;
};
struct Upload {  // answered by Uploaded or NotUploaded
  ModelName model;
};
struct Tell {  // to the worker's core
  worker::Event event;
};
using Log = runtime::LogLine;
using Effect = std::variant<Publish, Submit, Upload, Tell, Log>;
using Effects = std::vector<Effect>;

}  // namespace hyps::group

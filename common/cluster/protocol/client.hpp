// Between clients and the hub.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/protocol/refs.hpp"

namespace hyps::protocol {

// The model's files are in the store (PartPut) before this is sent. Answered by Reply when the hub
// has synced the record; planning follows, `hyps get models` tells how it goes.
struct Deploy {
  std::uint64_t request = 0;
  ModelName model;
  std::vector<FileRef> files;
  std::string spec;         // The content of the file model.json, or empty if there is none.
  std::string origin = {};  // A ModelOrigin as JSON, which the hub only keeps.
  bool operator==(const Deploy&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, model, files, spec, origin);
  }
};

struct Remove {  // a model, its plan and files; refused while it has unfinished jobs
  std::uint64_t request = 0;
  ModelName model;
  bool operator==(const Remove&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, model);
  }
};

// A copy of all that the hub has stored, made while it runs, on the hub's machine: in the folder
// `name` below its backup_folder. Answered by Reply when it is written.
struct Backup {
  std::uint64_t request = 0;
  std::string name;
  bool operator==(const Backup&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, name);
  }
};

// The input of a finished job once more, as a new job of the sender's naming, for the job's model.
// Answered by Reply when the new job is accepted.
struct Replay {
  std::uint64_t request = 0;
  JobId job;
  JobId as;
  bool operator==(const Replay&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, job, as);
  }
};

// Ends an unfinished job, or all of a model's, a thousand at a time: they fail, and say why.
// Answered by Reply.
struct Cancel {
  std::uint64_t request = 0;
  JobId job;        // or
  ModelName model;  // empty
  bool operator==(const Cancel&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, job, model);
  }
};

// Has a worker's partitions moved to others, until its process starts anew or `undo` comes.
// Answered by Reply.
struct Drain {
  std::uint64_t request = 0;
  WorkerId worker;
  bool undo = false;
  bool operator==(const Drain&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, worker, undo);
  }
};

// What `hyps profile` has found out about a worker's device, for whoever plans. Answered by Reply
// when it is written.
struct KeepProfile {
  std::uint64_t request = 0;
  WorkerId worker;
  std::string profile;  // JSON (common/plan/profile)
  std::string samples;  // CSV, of which it was made
  bool operator==(const KeepProfile&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, worker, profile, samples);
  }
};

// An output of a finished job, while its feature maps are kept. Answered by a Chunk stream of the
// task that made the answer (epoch 0), or Refused.
struct OutputGet {
  std::uint64_t request = 0;
  JobId job;
  std::string tensor;
  bool operator==(const OutputGet&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, job, tensor);
  }
};

// A picture as a job, answered on `answer_topic` with the job as correlation data. It travels as
// the data of a stream of chunks, so that no socket takes a part of it only.
struct Submit {
  JobId job;
  ModelName model;
  std::string source = {};  // this and the next as the user properties of an input
  std::string keep = {};
  std::string answer_topic = {};
  Blob picture;
  std::string name = {};        // as the user property
  std::string durability = {};  // "full" or "none". Empty stands for the model's setting.
  bool discoverable = true;     // The hub announces the source to Home Assistant.
  bool operator==(const Submit&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(job, model, source, keep, answer_topic, picture, name, durability, discoverable);
  }
};

// A gateway gives this name to the image of a recheck, and makes it not discoverable.
inline constexpr const char* kRecheckName = "recheck";

// Stores text that the hub does not interpret, such as a camera's definition. An empty value
// deletes the record. The hub replies when the change is on disk.
struct PutRecord {
  std::uint64_t request = 0;
  std::string key;
  std::string value;
  bool operator==(const PutRecord&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, key, value);
  }
};

// Adds a camera's events to the history, and replaces its scene in the same write. The hub
// replies when they are stored, and ignores an event whose ID it already has.
struct PutEvents {
  struct Event {
    std::string json;  // As in docs/API.md.
    Blob jpeg = {};    // A thumbnail, if the hub stores them.
    bool operator==(const Event&) const = default;
    template <typename A>
    void serialize(A& a) {
      a(json, jpeg);
    }
  };
  std::uint64_t request = 0;
  std::string camera;
  std::vector<Event> events;
  std::string
      scene;  // The objects in view, for the camera's next reader. The hub does not read it.
  bool operator==(const PutEvents&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, camera, events, scene);
  }
};

// A gateway has a new frame of a camera, and sends it when the hub replies with FramePermit.
// Repeating an offer is harmless.
struct FrameOffer {
  ModelName model;
  std::string source;
  std::uint32_t period_ms = 0;  // A newer frame replaces the offered one this often.
  bool operator==(const FrameOffer&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(model, source, period_ms);
  }
};

// Something moves in front of this camera. The gateway repeats this every second.
struct CameraUrgent {
  ModelName model;
  std::string source;
  bool operator==(const CameraUrgent&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(model, source);
  }
};

struct FramePermit {
  std::string source;
  double idle_share = 0;  // The share of the last seconds in which workers had no task.
  double mean_fps = 0;    // The permits per second of the model's average camera.
  bool operator==(const FramePermit&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(source, idle_share, mean_fps);
  }
};

// The totals of a gateway's cameras, for the hub's status.
struct CameraReport {
  double asked_fps = 0;
  double reused_fps = 0;
  std::uint32_t skipping = 0;   // The number of cameras whose decoders skip frames.
  std::uint32_t saturated = 0;  // Those of them whose decoders need a whole core.
  WorkerId worker = {};         // The worker that normally shares the gateway's machine.
  bool operator==(const CameraReport&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(asked_fps, reused_fps, skipping, saturated, worker);
  }
};

// Tells a client that has recently asked for "records" with a revision to ask again.
struct RecordsChanged {
  bool operator==(const RecordsChanged&) const = default;
  template <typename A>
  void serialize(A& /*a*/) {}
};

// These queries change the hub's state, and only operators may send them.
inline constexpr const char* kDeleteVisits = "delete_visits";
inline constexpr const char* kReleaseWorker = "release_worker";
inline constexpr const char* kForgetWorker = "forget_worker";

// what: "workers" | "models" | "jobs" | "failed_jobs" | "partitions" | "worker" | "model" | "job" |
// "status" | "profile" | "samples"
struct Query {
  std::uint64_t request = 0;
  std::string what;
  std::string name;
  bool operator==(const Query&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, what, name);
  }
};
struct Reply {
  std::uint64_t request = 0;
  std::string json;
  bool operator==(const Reply&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(request, json);
  }
};

}  // namespace hyps::protocol

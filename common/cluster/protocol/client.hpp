// Between clients and the hub.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/protocol/fields.hpp"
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
  HYPS_FIELDS(Deploy, request, model, files, spec, origin)
};

struct Remove {  // a model, its plan and files; refused while it has unfinished jobs
  std::uint64_t request = 0;
  ModelName model;
  HYPS_FIELDS(Remove, request, model)
};

// Copies the running hub's store into the folder `name` below its backup_folder. Without a name or
// such a folder, the Reply lists files instead, which the sender downloads with PartGet.
struct Backup {
  std::uint64_t request = 0;
  std::string name;
  HYPS_FIELDS(Backup, request, name)
};

// The input of a finished job once more, as a new job of the sender's naming, for the job's model.
// Answered by Reply when the new job is accepted.
struct Replay {
  std::uint64_t request = 0;
  JobId job;
  JobId as;
  HYPS_FIELDS(Replay, request, job, as)
};

// Ends an unfinished job, or all of a model's, a thousand at a time: they fail, and say why.
// Answered by Reply.
struct Cancel {
  std::uint64_t request = 0;
  JobId job;        // or
  ModelName model;  // empty
  HYPS_FIELDS(Cancel, request, job, model)
};

// Has a worker's partitions moved to others, until its process starts anew or `undo` comes.
// Answered by Reply.
struct Drain {
  std::uint64_t request = 0;
  WorkerId worker;
  bool undo = false;
  HYPS_FIELDS(Drain, request, worker, undo)
};

// What `hyps profile` has found out about a worker's device, for whoever plans. Answered by Reply
// when it is written.
struct KeepProfile {
  std::uint64_t request = 0;
  WorkerId worker;
  std::string profile;  // JSON (common/plan/profile)
  std::string samples;  // CSV, of which it was made
  HYPS_FIELDS(KeepProfile, request, worker, profile, samples)
};

// An output of a finished job, while its feature maps are kept. Answered by a Chunk stream of the
// task that made the answer (epoch 0), or Refused.
struct OutputGet {
  std::uint64_t request = 0;
  JobId job;
  std::string tensor;
  HYPS_FIELDS(OutputGet, request, job, tensor)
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
  HYPS_FIELDS(Submit, job, model, source, keep, answer_topic, picture, name, durability,
              discoverable)
};

// A gateway gives this name to the image of a recheck, and makes it not discoverable.
inline constexpr const char* kRecheckName = "recheck";

// Stores text that the hub does not interpret, such as a camera's definition. An empty value
// deletes the record. The hub replies when the change is on disk.
struct PutRecord {
  std::uint64_t request = 0;
  std::string key;
  std::string value;
  HYPS_FIELDS(PutRecord, request, key, value)
};

// Adds a camera's events to the history, and replaces its scene in the same write. The hub
// replies when they are stored, and ignores an event whose ID it already has.
struct PutEvents {
  struct Event {
    std::string json;  // As in docs/API.md.
    Blob jpeg = {};    // A thumbnail, if the hub stores them.
    HYPS_FIELDS(Event, json, jpeg)
  };
  std::uint64_t request = 0;
  std::string camera;
  std::vector<Event> events;
  std::string
      scene;  // The objects in view, for the camera's next reader. The hub does not read it.
  HYPS_FIELDS(PutEvents, request, camera, events, scene)
};

// A gateway has a new frame of a camera, and sends it when the hub replies with FramePermit.
// Repeating an offer is harmless.
struct FrameOffer {
  ModelName model;
  std::string source;
  std::uint32_t period_ms = 0;  // A newer frame replaces the offered one this often.
  HYPS_FIELDS(FrameOffer, model, source, period_ms)
};

// Something moves in front of this camera. The gateway repeats this every second.
struct CameraUrgent {
  ModelName model;
  std::string source;
  HYPS_FIELDS(CameraUrgent, model, source)
};

struct FramePermit {
  std::string source;
  double idle_share = 0;  // The share of the last seconds in which workers had no task.
  double mean_fps = 0;    // The permits per second of the model's average camera.
  HYPS_FIELDS(FramePermit, source, idle_share, mean_fps)
};

// The totals of a gateway's cameras, for the hub's status.
struct CameraReport {
  double asked_fps = 0;
  double reused_fps = 0;
  std::uint32_t skipping = 0;   // The number of cameras whose decoders skip frames.
  std::uint32_t saturated = 0;  // Those of them whose decoders need a whole core.
  WorkerId worker = {};         // The worker that normally shares the gateway's machine.
  HYPS_FIELDS(CameraReport, asked_fps, reused_fps, skipping, saturated, worker)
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

// Deploys a version whose files the hub still has. The query's name is MODEL/REVISION.
inline constexpr const char* kRollBack = "roll_back";

// what: "workers" | "models" | "jobs" | "failed_jobs" | "partitions" | "worker" | "model" | "job" |
// "status" | "profile" | "samples"
struct Query {
  std::uint64_t request = 0;
  std::string what;
  std::string name;
  HYPS_FIELDS(Query, request, what, name)
};
struct Reply {
  std::uint64_t request = 0;
  std::string json;
  HYPS_FIELDS(Reply, request, json)
};

}  // namespace hyps::protocol

// What goes into the core and what comes out. Plain values: the core knows neither MQTT nor a disk.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/out_of_line.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "common/cluster/messaging/inbox.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/store/store.hpp"
#include "common/cluster/transport/announcement.hpp"

namespace hyps::hub {

using bus::Peer;
using protocol::ModelState;

// ---- events ------------------------------------------------------------------------------------

// What has arrived from the broker. Of a feature map's chunks only the first is told, if there are
// several.
using bus::ForeignMessage;
using bus::FrameDropped;
using bus::FromPeer;
using bus::OtherProtocol;
using bus::PeerStatus;
using bus::TensorArrived;
using bus::TensorComing;
using bus::TensorLost;
using bus::UserInput;
using bus::UserQuery;

struct BusConnected {};
struct BusDisconnected {};
// A heartbeat that came on the connection of heartbeats, and when, with those just before it.
struct Beat {
  WorkerId worker;
  protocol::Heartbeat heartbeat;
  std::vector<Milliseconds> at;
};
struct RelayEnded {  // StartRelay's; none comes for one that ends with the connection
  std::uint64_t id = 0;
  bool whole = false;  // the bus has taken all of it
};
struct InputSent {  // the last chunk of a large input is on its way to the bus
  WorkerId worker;
  protocol::TaskKey task;
  std::string tensor;
  std::uint64_t bytes = 0;
  std::uint64_t wire_bytes = 0;  // fewer, if it was compressed
  Milliseconds at{0};            // when, on the steady clock
};
struct Persisted {  // the answer to Persist
  std::uint64_t token = 0;
  Status status;
  bool is_buffered = false;  // The disk is slow, and the write still waits in memory.
  std::size_t bytes = 0;     // Of the values that go to the disk.
  bool is_volatile = false;  // It did not involve the disk.
};
struct Synced {  // the answer to Sync, when it comes
  Status status;
};
struct RecordRead {  // the answer to ReadRecord
  std::uint64_t token = 0;
  Result<Blob> value;
};
struct ScannedRecords {
  std::vector<std::pair<std::string, Result<Blob>>> records = {};
  bool is_complete = false;  // No further record has the prefix.
};
struct RecordsScanned {  // The reply to ScanRecords, in a later round.
  Result<ScannedRecords> page;
};
// An image from the queue of a broker's plugin. It may come again, with the same two numbers.
struct QueuedInput {
  std::int64_t stream = 0;
  std::int64_t serial = 0;
  std::optional<UserInput> input = {};  // It is empty if the image cannot be read.
};
struct InputNotSent {  // SendCheckpoint could not be done
  WorkerId worker;
  protocol::TaskKey task;
  Epoch epoch = 0;
  std::string tensor;
  Error error;  // corrupt or not_found: the stored bytes are gone
};
struct PartNotSent {  // SendPart could not be done
  Peer peer;
  Digest file;
  std::uint64_t offset = 0;
  Error error;  // corrupt or not_found: the stored bytes are gone
};
struct PartsRead {  // For SendPart, in a later round.
  struct Part {
    Peer peer;
    Digest file;
    std::uint64_t offset = 0;
    std::string backup_file = {};  // See SendPart.
    Result<Blob> data = Blob();
  };
  std::vector<Part> parts;
};
struct AnswerNotSent {  // the bus was full
  JobId job;
};
struct AnswerSent {  // the broker has it, or will never take it
  JobId job;
};
struct BackupWritten {                        // The answer to WriteBackup or DropOutgoingBackup.
  Result<std::string> folder;                 // where it is
  std::vector<protocol::FileRef> files = {};  // Only an outgoing backup lists them.
};
struct DiskFree {
  std::int64_t bytes = 0;
  std::int64_t total = 0;
  std::int64_t written = 0;  // By this process, since it started.
};
struct PictureShrunk {  // the answer to ShrinkPicture, when it comes
  Result<std::string> jpeg;
};
struct WebhookPosted {  // The reply to PostWebhook.
  Status status;
};
struct SpaceReclaimed {  // the answer to ReclaimSpace, when it comes
  DiskFree disk;
};
struct ControlChanged {
  std::shared_ptr<const bus::Announcement> nodes;
};
struct SessionChanged {     // See driver/redelivery.hpp.
  std::string advice = {};  // Why the broker keeps no images for the hub.
  std::optional<Milliseconds> overflow_shown_until = {};  // The broker's queue was full.
  bool operator==(const SessionChanged&) const = default;
};
struct BrokerReported {  // See jobs/outbox.hpp.
  std::string node;      // The follower whose broker it is, or empty for this hub's own.
  Blob report = {};      // It is empty when the connection to that broker has ended.
};
struct Tick {
  Milliseconds lag{0};       // How late messages reach the core.
  bool has_backlog = false;  // Messages are waiting for the hub's thread.
};

struct Event
    : std::variant<BusConnected, BusDisconnected, FromPeer, Beat, TensorComing, TensorArrived,
                   InputSent, TensorLost, RelayEnded, UserInput, UserQuery, ForeignMessage,
                   PeerStatus, Persisted, Synced, RecordRead, InputNotSent, PartsRead, PartNotSent,
                   AnswerNotSent, AnswerSent, BackupWritten, PictureShrunk, FrameDropped, DiskFree,
                   SpaceReclaimed, ControlChanged, SessionChanged, BrokerReported, OtherProtocol,
                   QueuedInput, RecordsScanned, WebhookPosted, Tick> {
  HYPS_DECLARE_VARIANT(Event)
};

// ---- effects, to be carried out in order
// ----------------------------------------------------------

struct Send {
  Peer to;
  protocol::Message message;
  bool may_wait = false;  // It travels with the peer's next message, or after a second.
};
// Streams an input of a task.
struct SendCheckpoint {
  WorkerId to;
  protocol::TaskKey task;
  Epoch epoch = 0;
  protocol::TensorRef tensor;
  std::optional<Blob> data = {};  // Without it, the driver reads the checkpoint and verifies it.
};
// Forwards the stream that is arriving, as what this worker needs for that task, chunk by chunk and
// with a number of its own; answered by RelayEnded.
struct StartRelay {
  std::uint64_t id = 0;
  Peer from;
  std::uint64_t stream = 0;
  WorkerId to;
  protocol::TaskKey task;
  Epoch epoch = 0;
  std::string tensor;
};
struct StopRelay {  // no chunk more; nothing, if it has ended
  std::uint64_t id = 0;
};
// Bytes at hand, to whom they concern: a replica's outputs to the voter, a job's to a client.
struct SendValue {
  Peer to;
  bus::Arrival value;
};
// The same of one whose outputs are stored; nothing, if they cannot be read.
struct SendStoredValue {
  Peer to;
  protocol::TaskKey task;
  Epoch epoch = 0;
  protocol::TensorRef tensor;
};
// What is on its way to voters of a ballot that has ended: the next one of that task may have other
// votes, and would take these values for lies.
struct StopValues {
  protocol::TaskKey task;
};
// Reads a part of a file and sends it as Part.
struct SendPart {
  Peer to;
  Digest file;
  std::uint64_t offset = 0;
  std::string backup_file = {};  // Its name in the outgoing backup. Otherwise, it is in the store.
};
struct Publish {
  std::string topic;
  std::string payload;
  bool retained = false;
  std::string correlation = {};
  JobId answer_of = {};  // not empty: AnswerSent or AnswerNotSent follows
  bool is_line = false;  // may be in one message with others of its topic (outgoing.hpp)
  std::vector<std::pair<std::string, std::string>> properties = {};
  bool may_wait = false;    // It leaves with the next message that may not, or after a short time.
  bool is_reply = false;    // It answers a query. If the bus refuses it, an error takes its place.
  bool is_outcome = false;  // It also goes to the followers' brokers.
  std::string follower = {};  // It goes only to this follower's broker.
};
struct Persist {
  std::uint64_t token = 0;
  store::Batch batch;
};
// Has the disk keep what was written before this, while the hub goes on; one at a time.
struct Sync {};
struct ReadRecord {
  std::uint64_t token = 0;
  std::string key;
  bool in_background = false;  // The reply may come in a later round. One at a time.
};
// Reads the records that follow a key, while the hub goes on. One scan runs at a time.
struct ScanRecords {
  std::string prefix;
  std::string after;
  std::size_t max_records = 0;
  std::size_t max_bytes = 0;  // The last record may exceed it.
};
// Copies the store into the folder of this name while the hub goes on; one at a time.
struct WriteBackup {
  std::string name;  // It is below the backup folder. If it is empty, the backup is outgoing.
};
// Deletes the outgoing backup. It never runs together with WriteBackup.
struct DropOutgoingBackup {};
// Makes a small JPEG of it while the hub goes on; one at a time.
struct ShrinkPicture {
  Blob file;
  std::int64_t pixels = 0;  // Of the longer side.
};
// Sends an alert while the hub goes on. One is sent at a time.
struct PostWebhook {
  std::string url;
  std::string format;
  std::string sentence;
  std::string event;  // JSON.
};
// Has the store give back what was deleted before this, while the hub goes on; one at a time.
struct ReclaimSpace {};
using Log = runtime::LogLine;

struct Effect
    : std::variant<Send, SendCheckpoint, StartRelay, StopRelay, SendValue, SendStoredValue,
                   StopValues, SendPart, Publish, Persist, Sync, ReadRecord, ScanRecords,
                   WriteBackup, DropOutgoingBackup, ShrinkPicture, PostWebhook, ReclaimSpace, Log> {
  HYPS_DECLARE_VARIANT(Effect)
};

}  // namespace hyps::hub

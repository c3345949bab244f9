// A connection to a cluster, for the command line and the gateway. Calls block, and are
// thread-safe. Requests are repeated until they are answered or time out.
#pragma once

#include <condition_variable>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "common/cluster/client/picture_line.hpp"
#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::client {

class Client {
 public:
  struct Options {
    bus::MqttOptions mqtt;
    std::string user;                  // The name by which the broker knows this client, if any.
    std::vector<std::string> watched;  // Topics for next_message().
    // Creates the connection, with end-to-end encryption if that is wanted.
    std::function<Result<std::unique_ptr<bus::Bus>>(const bus::MqttOptions&, const bus::Peer&)>
        make_bus;
  };
  // Connects in the background, and keeps reconnecting.
  static Result<std::unique_ptr<Client>> start(Options options);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // On a timeout, the error's message is the reason that the bus gave, and may be empty.
  Status wait_for_broker(Milliseconds timeout);
  [[nodiscard]] bus::Obstacle obstacle() const;  // Why wait_for_broker() has failed.
  [[nodiscard]] bool is_hub_online() const;
  // A long-lived client calls this regularly, to renew its keys and retry refused topics.
  void tick();

  Result<nlohmann::json> query(const std::string& what, const std::string& name = {},
                               Milliseconds timeout = Milliseconds(10'000));
  // Any query of docs/API.md, on the public topic.
  Result<nlohmann::json> public_query(const nlohmann::json& question,
                                      Milliseconds timeout = Milliseconds(10'000));
  // Ends all its unfinished jobs; returns how many there were.
  Result<std::int64_t> cancel_jobs_of(const ModelName& model);
  Status check_model(const std::string& name);  // not_found
  // Deploy, Remove, Replay, Backup; the request number is filled in here.
  Result<nlohmann::json> request(protocol::Message message,
                                 Milliseconds timeout = Milliseconds(10'000));

  using OnProgress = std::function<void(std::uint64_t done_bytes, std::uint64_t total_bytes)>;
  // Files by path and the name they get in the cluster.
  Result<std::vector<protocol::FileRef>> upload(
      const std::vector<std::pair<std::filesystem::path, std::string>>& files,
      const OnProgress& progress);
  // Downloads files of any size into `folder`, where their digests name them.
  Status fetch(const std::vector<protocol::FileRef>& files, const std::filesystem::path& folder,
               const OnProgress& progress);
  // Reads a small file of a model into memory.
  Result<std::string> download(const protocol::FileRef& file);
  // An output of a finished job, of at most so many bytes. It is requested up to three times,
  // whenever no data has come for `silence`.
  Result<Blob> output(const std::string& job, const std::string& tensor, std::size_t bytes,
                      Milliseconds silence = Milliseconds(10'000));

  // The picture is on its way to the hub; its answer topic is filled in here. False: there is no
  // room for it yet. What was under way when connections() rises has to be submitted again.
  using Properties = std::vector<std::pair<std::string, std::string>>;  // See docs/API.md.
  Result<bool> submit(protocol::Submit picture, const Properties& properties = {});
  // The same for a client that is known to be allowed to send frames. It never blocks.
  bool send(protocol::Submit image);
  // Sends a message that gets no reply, and that the caller repeats.
  void notify(const protocol::Message& message);
  // Permits arrive through next_message().
  [[nodiscard]] std::optional<protocol::FramePermit> permit_in(const bus::Message& message) const;
  // Whether the job's image still waits for the link.
  [[nodiscard]] bool is_queued(const JobId& job);
  // Submits an image, again if the broker or the hub restarts, and returns the outcome's JSON.
  // After the timeout, it cancels the job and returns nothing.
  std::optional<Blob> infer(const protocol::Submit& image, Milliseconds timeout);
  // Fails if the broker has refused an image for this model.
  [[nodiscard]] Status check_access(const ModelName& model) const;

  Status publish(bus::Message message);
  // For answers to images: messages on answer_topic(), and on watched ones.
  [[nodiscard]] std::string answer_topic() const { return "hyps/c/" + self_.id + "/answer"; }
  std::optional<bus::Message> next_message(Milliseconds timeout);
  // How often the connection came up; a rise means that what was in flight may be lost.
  [[nodiscard]] int connections() const;
  // It rises when the hub's records may have changed since this client last asked for them.
  [[nodiscard]] int record_changes() const;

 private:
  using Clock = std::chrono::steady_clock;
  using Lock = std::unique_lock<std::mutex>;
  static constexpr std::size_t kMaxOutputBytes = std::size_t{1} << 32U;
  struct Output {
    std::size_t max_bytes = 0;
    std::size_t chunks = 0;
    std::optional<Blob> data = {};
  };

  explicit Client(Options options);
  Status connect();
  // Changes the state under the lock, and wakes the threads that wait for it.
  void update(const std::function<void()>& change);
  void receive(bus::Message message);
  // Publishes the message, at growing intervals, until the reply with this number arrives.
  Result<nlohmann::json> exchange(const bus::Message& message, std::uint64_t number,
                                  Milliseconds timeout);
  // Drives a FileUploader or FileFetcher until it is idle.
  template <typename Transfer>
  Status complete(Transfer& transfer, const OnProgress& progress);
  bool enqueue(const JobId& job, Blob frame);
  Result<bool> publish_input(const protocol::Submit& picture, Properties properties);
  [[nodiscard]] bool is_forbidden(const std::string& topic) const;
  [[nodiscard]] bus::Message to_hub(const protocol::Message& message) const;
  [[nodiscard]] std::string reply_topic() const { return "hyps/c/" + self_.id + "/reply"; }

  // These require mutex_.
  bool wait(Lock& lock, Milliseconds timeout, const std::function<bool()>& until);
  Status publish_unlocked(Lock& lock, bus::Message message);
  bool consume(const bus::Message& message);  // False if it is for next_message().
  void take_frame(protocol::Message frame);
  void take_reply(std::uint64_t number, Result<std::string> reply);
  void take_chunk(const protocol::Chunk& chunk);
  [[nodiscard]] Error may_not() const;

  const Options options_;
  bus::Peer self_;
  std::mutex file_mutex_;  // Allows one upload or download at a time.
  std::mutex line_mutex_;  // Guards the next two. It is taken before mutex_.
  std::shared_ptr<PictureLine> line_;
  int line_connection_ = 0;  // connections() when it was begun

  mutable std::mutex mutex_;  // Guards the rest. It is never held during a call to the bus.
  std::condition_variable changed_;
  int waiters_ = 0;
  bool is_closing_ = false;
  int connections_ = 0;
  int hub_arrivals_ = 0;
  int hub_protocol_ = 0;
  int record_changes_ = 0;
  std::set<std::string> online_hubs_;
  std::string waiting_reason_;  // why there is no connection, as the bus says it
  bus::Obstacle obstacle_ = bus::Obstacle::unreachable;
  std::string dropped_reason_;           // why the broker did not take what was last refused
  std::set<std::string> forbidden_;      // Topics on which the broker has refused a message.
  std::optional<bool> may_send_frames_;  // It is unknown before the first image.
  // A caller adds an entry to these three while it waits, so that late replies are dropped.
  std::map<std::uint64_t, std::optional<Result<std::string>>> replies_;
  std::map<std::string, std::optional<Blob>> outcomes_;            // By job.
  std::map<std::pair<std::string, std::string>, Output> outputs_;  // By job and tensor.
  bus::StreamReader streams_{kMaxOutputBytes, kMaxOutputBytes, bus::StreamReader::Digests::skip};
  std::vector<protocol::Message> file_answers_;
  std::deque<bus::Message> messages_;

  std::unique_ptr<bus::Bus> bus_;  // It is destroyed first, because its threads use the above.
};

// The broker lets this user publish pictures, and order nothing.
bool is_refusal(const Error& error);
// The error for a hub that is connected to its broker, but has not replied in time.
Error slow_hub(const std::string& host, int port, Milliseconds waited);

// A new random name for a job or client: 16 hex digits.
std::string random_name();

}  // namespace hyps::client

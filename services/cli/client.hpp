// Client: the command line's connection to a cluster. Synchronous; one thread. Requests are sent
// again every second until they are answered or the time is up.
#pragma once

#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bounded_queue.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "common/bus/bus.hpp"
#include "common/bus/stream.hpp"
#include "common/bus/topics.hpp"
#include "common/protocol/messages.hpp"
#include "services/cli/broker_address.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/picture_line.hpp"

namespace hyps::cli {

class Client {
 public:
  // `watched`: topics besides its own. Errors: disconnected, after `timeout`.
  static Result<std::unique_ptr<Client>> connect(const Cli& cli, Milliseconds timeout,
                                                 const std::vector<std::string>& watched = {});
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  Result<nlohmann::json> query(const std::string& what, const std::string& name = {},
                               Milliseconds timeout = Milliseconds(10'000));
  // Ends all its unfinished jobs; returns how many there were.
  Result<std::int64_t> cancel_jobs_of(const ModelName& model);
  Status check_model(const std::string& name);  // not_found
  // Deploy, Remove, Replay, Backup; the request number is filled in here.
  Result<nlohmann::json> request(protocol::Message message,
                                 Milliseconds timeout = Milliseconds(10'000));
  // Files by path and the name they get in the cluster. `progress(done, total)` in bytes.
  Result<std::vector<protocol::FileRef>> upload(
      const std::vector<std::pair<std::filesystem::path, std::string>>& files,
      const std::function<void(std::uint64_t, std::uint64_t)>& progress);

  // An output of a finished job, of so many bytes. Errors: as the hub refuses; disconnected.
  Result<Blob> output(const std::string& job, const std::string& tensor, std::size_t bytes);

  // The picture is on its way to the hub; its answer topic is filled in here. False: there is no
  // room for it yet. What was under way when connections() rises has to be submitted again.
  using Properties = std::vector<std::pair<std::string, std::string>>;  // See docs/API.md.
  Result<bool> submit(protocol::Submit picture, const Properties& properties = {});

  // Fails if the broker has refused an image for this model.
  [[nodiscard]] Status check_access(const ModelName& model) const;

  // For answers to images: messages on answer_topic(), and on watched ones.
  [[nodiscard]] std::string answer_topic() const { return answer_topic_; }
  std::optional<bus::Message> next_message(Milliseconds timeout);
  // How often the connection came up; a rise means that what was in flight may be lost.
  [[nodiscard]] int connections() const { return connections_; }

 private:
  Client() = default;
  Status start(const BrokerAddress& broker, const std::vector<std::string>& watched);
  // Who it says it is at the broker.
  Status identify(bus::MqttOptions& options);
  [[nodiscard]] Error no_broker() const;
  [[nodiscard]] Error may_not() const;
  // Publishes the message every second until the reply with this number arrives.
  Result<nlohmann::json> exchange(const bus::Message& message, std::uint64_t number,
                                  Milliseconds timeout);
  [[nodiscard]] std::string reply_topic() const { return "hyps/c/" + self_.id + "/reply"; }
  [[nodiscard]] std::string input_topic(const ModelName& model) const;
  // Handles what arrives until `until` says stop (true) or the time is up (false).
  bool pump(const std::function<bool()>& until, Milliseconds timeout);
  void handle(bus::Message message);
  void take_chunk(const protocol::Chunk& chunk);
  Result<bool> publish_input(const protocol::Submit& picture, Properties properties);

  struct Incoming {
    enum class Kind { message, connected, waiting, dropped, forbidden };
    Kind kind = Kind::message;
    bus::Message message;
    std::string reason;  // of waiting and dropped
  };
  BrokerAddress broker_;
  std::string user_;  // its name at the broker; empty: it has none
  bus::Peer self_;
  std::string answer_topic_;
  std::unique_ptr<BoundedQueue<Incoming>> incoming_;
  std::unique_ptr<bus::Bus> bus_;
  int connections_ = 0;
  std::string waiting_reason_;       // why there is no connection, as the bus says it
  std::string dropped_reason_;       // why the broker did not take what was last refused
  std::set<std::string> forbidden_;  // Topics on which the broker has refused a message.
  std::map<std::uint64_t, Result<std::string>> replies_;
  std::vector<protocol::Message> file_answers_;
  std::optional<bus::StreamReader> streams_;  // while an output is awaited
  std::size_t chunks_ = 0;                    // of them, so far
  std::vector<bus::Arrival> arrivals_;
  std::deque<bus::Message> messages_;
  std::optional<bool> hub_reads_submits_;  // unknown before the first one
  std::shared_ptr<PictureLine> line_;
  int line_connection_ = 0;  // connections() when it was begun
};

// The broker lets this user publish pictures, and order nothing.
bool is_refusal(const Error& error);

// The one that is given, if there is one of that name, or the only one there is.
Result<std::string> choose_model(Client& client, const std::string& given);

// A new random name for a job or client: 16 hex digits.
std::string random_name();

}  // namespace hyps::cli

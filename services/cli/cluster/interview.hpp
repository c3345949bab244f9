// Asks a cluster about many pictures, and hears the answers.
#pragma once

#include <chrono>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "common/api/replies/replies.hpp"
#include "common/base/memory.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/frames.hpp"

namespace hyps::cli {

// Asks all questions, keeping kInFlight open, or a batch at a time; asks again after a broken
// connection. The job's name makes that safe: the hub computes each once.
class Interview {
 public:
  static constexpr std::size_t kInFlight = 64;

  struct Listener {
    std::function<bool(const Frames::Frame&)> wants;
    // Results come in any order. Positions count the wanted frames.
    std::function<Status(std::size_t position, const Frames::Frame&, nlohmann::json)> take;
    std::function<Status()> tick;  // It is called at least once a second.
    // If it is set, it names the jobs, so that a repeated command takes over those of this one.
    std::function<std::string(const Frames::Frame&)> job_for = {};
    // Whether a result that an earlier command has left behind will do for this one.
    std::function<bool(const reply::Outcome&)> is_reusable = &reply::Outcome::is_done;
  };

  struct Manner {
    std::string model;
    std::size_t batch = 0;  // 0: as many as there is room for
    std::string keep = "all";
    std::string source;
    std::string durability = {};  // Empty for the model's setting.
    bool keep_outputs = false;
    bool waits_for_room = false;  // An image that a full queue refuses is sent again later.
  };

  Interview(Client& client, Manner manner, Listener listener)
      : client_(client), manner_(std::move(manner)), listener_(std::move(listener)) {}

  // Runs until all frames have a result, none has come for so long, or a signal asks it to stop.
  Status run(Frames& frames, int timeout_s);
  [[nodiscard]] bool is_complete() const { return has_read_all_ && open_.empty(); }
  [[nodiscard]] Milliseconds silence() const;  // Since the latest result, or the start.
  // Cancels the open jobs, as far as the hub replies and this client may.
  void cancel();
  // Gives the state "unanswered" to the frames that remain.
  Status give_up(const Frames& frames, const std::string& error);

 private:
  struct Question {
    std::size_t position;
    std::string job;
    Frames::Frame frame;
    bool may_be_earlier = false;  // An earlier command may have sent this job.
  };

  [[nodiscard]] std::size_t room_now() const;
  [[nodiscard]] std::size_t bytes_open() const;
  // False: the line has no room for it yet. One that cannot be read is answered at once.
  Result<bool> ask(Frames& frames);
  // After a broken connection all of them, else those that the hub does not have.
  Status ask_again(bool all);
  Result<bool> publish(const Question& question);
  Result<bool> take(const bus::Message& message);

  Client& client_;
  const Manner manner_;
  const Listener listener_;
  std::optional<Question> next_;          // read, and there was no room for it
  std::map<std::string, Question> open_;  // by job
  std::size_t asked_ = 0;
  bool has_read_all_ = false;
  bool is_stream_ = false;
  int silent_s_ = 0;
  std::chrono::steady_clock::time_point progress_at_;
};

}  // namespace hyps::cli

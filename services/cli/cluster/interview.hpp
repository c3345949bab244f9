// Asks a cluster about many pictures, and hears the answers.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "common/base/memory.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/frames.hpp"

namespace hyps::cli {

// Asks all questions, keeping kInFlight open, or a batch at a time; asks again after a broken
// connection. The job's name makes that safe: the hub computes each once.
class Interview {
 public:
  static constexpr std::size_t kInFlight = 64;
  using Answers = std::map<std::string, nlohmann::json>;  // by position in the list

  struct Manner {
    std::string model;
    std::size_t batch = 0;  // 0: as many as there is room for
    std::string keep = "all";
    std::string source;
    std::string durability = {};  // Empty for the model's setting.
    bool keep_outputs = false;
  };

  Interview(Client& client, Manner manner) : client_(client), manner_(std::move(manner)) {}

  // Until all are answered, or none is for so long.
  Result<Answers> run(Frames& frames, int timeout_s);
  // The frames that were read, in order.
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  // By position in the list: the jobs that are not answered.
  [[nodiscard]] std::map<std::string, std::string> unanswered() const;

 private:
  struct Question {
    std::string image;  // its position in the list
    std::string name;   // for people
    std::string job;
    Blob payload;
  };

  [[nodiscard]] std::size_t room_now() const;
  [[nodiscard]] std::size_t bytes_open() const;
  // False: the line has no room for it yet. One that cannot be read is answered at once.
  Result<bool> ask(Frames& frames);
  // After a broken connection all of them, else those that the hub does not have.
  Status ask_again(bool all);
  Result<bool> publish(const Question& question);
  bool take(const bus::Message& message);

  Client& client_;
  const Manner manner_;
  std::optional<Question> next_;          // read, and there was no room for it
  std::map<std::string, Question> open_;  // by job
  Answers answers_;
  std::vector<std::string> names_;
  bool has_read_all_ = false;
  int silent_s_ = 0;
};

}  // namespace hyps::cli

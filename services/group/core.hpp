// The group's dealings with its own hub as a pure state machine; README.md tells its states.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>

#include "services/group/events.hpp"

namespace hyps::group {

struct CoreConfig {
  std::string arithmetic;  // by which this group is known to its parent
  Standing::Times times;
  bool any_zone = false;  // The parent sends no images, so any worker may have its partitions.
};

class Core {
 public:
  explicit Core(CoreConfig config) : config_(std::move(config)), standing_(config_.times) {}

  Effects step(const Event& event, Now now);
  [[nodiscard]] const std::optional<Capacity>& capacity() const { return standing_.told(); }

 private:
  struct Model {
    enum class State { unknown, uploading, uploaded };
    State state = State::unknown;
    bundle::Manifest manifest;             // empty: of a former life
    std::vector<protocol::FileRef> files;  // once uploaded
    std::string spec;                      // The hub refuses the files without it.
    std::set<worker::Serial> loading;
    std::set<worker::Serial> loaded;
    Milliseconds asked_at{0};   // by the last Load
    Milliseconds wanted_at{0};  // when last somebody had it
  };
  struct Job {
    worker::TaskId task = 0;
    JobId above;  // the parent's
    ModelName model;
    Digest inputs;
    Blob input;
    int attempt = 0;
    bool is_done = false;  // its outputs are being fetched
    std::map<std::string, Blob> outputs;
    Milliseconds begun{0};
    Milliseconds heard{0};  // something of it
  };
  using Jobs = std::map<JobId, Job>;
  static constexpr std::size_t kMostRemembered = 1000;  // of questions, and of what failed

  void on(const Connected& event);
  void on(const Load& event);
  void on(const worker::Unload& event);
  void on(const worker::Compute& event);
  void on(const Left& event);
  void on(const Uploaded& event);
  void on(const NotUploaded& event);
  void on(const Answered& event);
  void on(const Received& event);
  void on(const OutputArrived& event);
  void on(const OutputLost& event);
  void on(const Tick& event);

  void on_refused(const protocol::Refused& refused);
  void on_models(const nlohmann::json& reply);
  void on_workers(const nlohmann::json& reply);
  void on_job(const JobId& id, const nlohmann::json& answer);

  void look_after(const ModelName& name, Model& model, const nlohmann::json* record);
  void remove(const ModelName& name);
  void load_failed(Model& model, const std::string& why);

  void begin(Job job);
  void begin_again(Jobs::iterator job);  // under another name: this one's outputs are gone
  void submit(const JobId& id, Job& job);
  void fetch(const JobId& id, Job& job);
  void fetch(const JobId& id, const std::string& tensor);
  void finish_when_fetched(Jobs::iterator job);
  void fail(Jobs::iterator job, const std::string& why);

  // Asks the hub, and remembers for what.
  void query(const std::string& what, const std::string& name = {});
  void publish(protocol::Message message) { effects_.emplace_back(Publish{std::move(message)}); }
  void tell(worker::Event event) { effects_.emplace_back(Tell{std::move(event)}); }
  void log(Log::Level level, std::string_view event, runtime::Fields fields);

  const CoreConfig config_;
  Standing standing_;
  std::map<ModelName, Model> models_;
  std::map<worker::Serial, ModelName> model_of_;
  Jobs jobs_;
  std::map<Digest, int> attempts_;  // of what failed: the same again has to be another job
  struct Asked {
    std::string what;
    std::string name;
  };
  std::map<std::uint64_t, Asked> asked_;
  std::uint64_t last_request_ = 0;
  Milliseconds models_asked_{0};
  Milliseconds workers_asked_{0};
  std::optional<Milliseconds> workers_told_;
  bool is_own_worker_ = false;
  Now now_;
  Effects effects_;
};

}  // namespace hyps::group

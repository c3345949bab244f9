// Preparation: carries one model from its files in the hub to its bundles in the hub. Driven by the
// shell's loop; builds on a thread of its own.
//   fetching ─▶ building ─▶ uploading ─▶ Prepared; from each: PrepareFailed
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/base/time.hpp"
#include "common/cluster/runtime/file_transfer.hpp"
#include "services/manager/builder.hpp"
#include "services/manager/events.hpp"

namespace hyps::manager {

// What the builder's thread hands over.
struct BuildDone {
  WorkNumber work = 0;
  std::optional<BuildFailure> failure;
  std::string plan_json;
  std::vector<protocol::BundleRef> bundles;
  std::shared_ptr<runtime::FileUploader> uploader;  // has all files
};

class Preparation {
 public:
  // `post` is called on the builder's thread. Nothing else may use `folder`. Only a split model's
  // files remain there afterwards, for its next preparation.
  Preparation(PrepareModel order, std::filesystem::path folder, std::uint64_t limit_bytes,
              std::filesystem::path profiles, Builder build, std::function<void(BuildDone)> post);
  ~Preparation();  // waits for the builder, which stops after the partition it writes
  Preparation(const Preparation&) = delete;
  Preparation& operator=(const Preparation&) = delete;

  // Each returns what to send to the hub.
  std::vector<protocol::Message> begin(Milliseconds now);
  std::vector<protocol::Message> on_message(const protocol::Message& message, Milliseconds now);
  std::vector<protocol::Message> on_tick(Milliseconds now);
  std::vector<protocol::Message> on_built(const BuildDone& done, Milliseconds now);

  [[nodiscard]] Progress progress();
  // It ends with PrepareFailed, but not before its builder has returned.
  void cancel();
  // Prepared or PrepareFailed, once.
  std::optional<Event> take_outcome() { return std::exchange(outcome_, std::nullopt); }

 private:
  enum class Phase { fetching, building, uploading, ended };

  void fail(PrepareFailed::Cause cause, const std::string& message);
  void on_refused(const protocol::Refused& refused);
  // Profiles of the devices, of which the hub may have newer ones than this machine.
  std::vector<protocol::Message> ask_for_profiles(Milliseconds now);
  void take_profile(std::uint64_t request, const std::string& json);
  void build_when_fetched();
  void end_when_uploaded();
  [[nodiscard]] Status link_files() const;
  [[nodiscard]] Status verify_kept_files() const;
  void run_builder();

  const PrepareModel order_;
  const std::filesystem::path folder_;
  const std::uint64_t limit_bytes_;
  const std::filesystem::path profiles_;
  const Builder build_;
  const std::function<void(BuildDone)> post_;
  Phase phase_ = Phase::fetching;
  std::unique_ptr<runtime::FileFetcher> fetcher_;
  std::vector<protocol::FileRef> kept_files_;     // They are left from the previous preparation.
  std::map<std::uint64_t, WorkerId> unanswered_;  // whose profile was asked for, by request
  Milliseconds asked_at_{0};
  std::shared_ptr<runtime::FileUploader> uploader_;
  Prepared prepared_;
  std::optional<Event> outcome_;
  std::atomic<bool> cancelled_ = false;
  std::thread builder_;
};

}  // namespace hyps::manager

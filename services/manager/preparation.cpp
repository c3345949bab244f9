#include "services/manager/preparation.hpp"

#include <pthread.h>

#include <algorithm>
#include <ctime>
#include <exception>
#include <system_error>
#include <tuple>
#include <utility>

#include "common/base/file.hpp"
#include "common/base/file_digest.hpp"
#include "common/base/ids.hpp"
#include "common/base/private_folder.hpp"
#include "common/base/units.hpp"

namespace hyps::manager {

namespace fs = std::filesystem;
using Cause = PrepareFailed::Cause;

namespace {

constexpr Milliseconds kProfilePatience{5000};
constexpr const char* kCancelled = "its preparation was cancelled";

template <typename Part>
std::vector<protocol::Message> as_messages(std::vector<Part> parts) {
  std::vector<protocol::Message> messages;
  messages.reserve(parts.size());
  for (Part& part : parts) messages.emplace_back(std::move(part));
  return messages;
}

void empty(const fs::path& folder) {
  std::error_code ignored;
  fs::remove_all(folder, ignored);
}

void empty_except(const fs::path& folder, const std::vector<std::string>& names) {
  std::error_code ignored;
  for (fs::directory_iterator entry(folder, ignored), end; entry != end; entry.increment(ignored)) {
    if (std::ranges::count(names, entry->path().filename().string()) == 0) empty(entry->path());
  }
}

Status make(const fs::path& folder) {
  std::error_code error;
  fs::create_directories(folder, error);
  if (!error) return {};
  return Error{ErrorKind::io, "cannot create " + folder.string() + ": " + error.message()};
}

Result<protocol::BundleRef> add_bundle(runtime::FileUploader& uploader, const fs::path& folder,
                                       const PartitionName& partition) {
  std::vector<fs::path> paths;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) paths.push_back(entry.path());
  if (error) {
    return Error{ErrorKind::io, "cannot read " + folder.string() + ": " + error.message()};
  }
  std::sort(paths.begin(), paths.end());
  protocol::BundleRef bundle{partition, {}};
  for (const fs::path& path : paths) {
    HYPS_TRY(auto file, uploader.add(path, path.filename().string()));
    bundle.files.push_back(std::move(file));
  }
  return bundle;
}

Status add_bundles(const Built& built, const fs::path& folder, BuildDone& done) {
  done.uploader = std::make_shared<runtime::FileUploader>();
  for (const PartitionName& partition : built.partitions) {
    HYPS_TRY(auto bundle, add_bundle(*done.uploader, folder / partition.text, partition));
    done.bundles.push_back(std::move(bundle));
  }
  done.plan_json = built.plan_json;
  return {};
}

// Returns 0 once the thread has ended.
std::uint64_t cpu_nanoseconds(std::thread& thread) {
  clockid_t clock{};
  timespec time{};
  if (::pthread_getcpuclockid(thread.native_handle(), &clock) != 0 ||
      ::clock_gettime(clock, &time) != 0)
    return 0;
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000 +
         static_cast<std::uint64_t>(time.tv_nsec);
}

}  // namespace

Preparation::Preparation(PrepareModel order, fs::path folder, std::uint64_t limit_bytes,
                         fs::path profiles, Builder build, std::function<void(BuildDone)> post)
    : order_(std::move(order)),
      folder_(std::move(folder)),
      limit_bytes_(limit_bytes),
      profiles_(std::move(profiles)),
      build_(std::move(build)),
      post_(std::move(post)) {
  prepared_.work = order_.work;
}

Preparation::~Preparation() {
  cancelled_ = true;
  if (builder_.joinable()) builder_.join();
  // A split model is planned again when a stream begins, and the hub is then too busy to send it.
  constexpr std::size_t kUncutBundles = 3;
  const auto& bundles = prepared_.bundles.empty() ? order_.were : prepared_.bundles;
  if (bundles.size() > kUncutBundles && !order_.spec.has_regions()) {
    empty_except(folder_, {"files"});
  } else {
    empty(folder_);
  }
}

Progress Preparation::progress() {
  const WorkNumber work = order_.work;
  if (uploader_)
    return {work, Progress::Phase::uploading, uploader_->bytes_done(), uploader_->bytes_total()};
  if (builder_.joinable()) return {work, Progress::Phase::building, cpu_nanoseconds(builder_)};
  if (!fetcher_) return {work};
  return {work, Progress::Phase::fetching, fetcher_->bytes_done(), fetcher_->bytes_total()};
}

void Preparation::cancel() {
  cancelled_ = true;
  if (phase_ != Phase::building) fail(Cause::passing, kCancelled);
}

void Preparation::fail(Cause cause, const std::string& message) {
  if (phase_ == Phase::ended) return;
  phase_ = Phase::ended;
  outcome_ = PrepareFailed{order_.work, cause, message};
}

std::vector<protocol::Message> Preparation::begin(Milliseconds now) {
  std::uint64_t bytes = 0;
  std::vector<std::string> digests;
  for (const protocol::FileRef& file : order_.files) {
    bytes += file.bytes;
    digests.push_back(file.digest.hex());
  }
  empty_except(folder_ / "files", digests);
  if (bytes > limit_bytes_ / 2) {
    fail(Cause::model, "its files have " + format_bytes(static_cast<std::int64_t>(bytes)) +
                           "; with its bundles that is more than the manager's cache_bytes of " +
                           format_bytes(static_cast<std::int64_t>(limit_bytes_)));
    return {};
  }
  std::ignore = create_private_folder(folder_);  // If this fails, so does the next step.
  for (const char* name : {"files", "model", "bundles"}) {
    if (const Status made = make(folder_ / name); !made) {
      fail(Cause::passing, made.error().message);
      return {};
    }
  }
  fetcher_ = std::make_unique<runtime::FileFetcher>(folder_ / "files");
  for (const protocol::FileRef& file : order_.files) {
    if (fetcher_->has(file)) kept_files_.push_back(file);
    fetcher_->want(file);
  }
  auto messages = ask_for_profiles(now);
  for (auto& message : on_tick(now)) messages.push_back(std::move(message));
  return messages;
}

std::vector<protocol::Message> Preparation::ask_for_profiles(Milliseconds now) {
  asked_at_ = now;
  if (profiles_.empty()) return {};
  std::vector<protocol::Message> questions;
  // Replies to another preparation may still be on their way.
  std::uint64_t request = order_.work << 16U;
  for (const planning::Device& device : order_.devices) {
    ++request;
    unanswered_.emplace(request, device.id);
    questions.emplace_back(protocol::Query{request, "profile", device.id.text});
  }
  return questions;
}

// Where it cannot be kept, that device is planned for by its speed.
void Preparation::take_profile(std::uint64_t request, const std::string& json) {
  const auto worker = unanswered_.extract(request);
  if (worker.empty()) return;
  if (make(profiles_).ok()) (void)write_file(profiles_ / (worker.mapped().text + ".json"), json);
}

std::vector<protocol::Message> Preparation::on_tick(Milliseconds now) {
  if (phase_ == Phase::fetching) {
    if (now - asked_at_ >= kProfilePatience) unanswered_.clear();
    auto messages = as_messages(fetcher_->on_tick(now));
    build_when_fetched();
    return messages;
  }
  if (phase_ == Phase::uploading) {
    auto messages = as_messages(uploader_->on_tick(now));
    end_when_uploaded();
    return messages;
  }
  return {};
}

std::vector<protocol::Message> Preparation::on_message(const protocol::Message& message,
                                                       Milliseconds now) {
  if (const auto* refused = std::get_if<protocol::Refused>(&message)) {
    // Of who has none, and of hubs that keep none.
    if (unanswered_.erase(refused->request) == 0) on_refused(*refused);
    if (phase_ == Phase::fetching) build_when_fetched();
    return {};
  }
  if (const auto* reply = std::get_if<protocol::Reply>(&message); reply != nullptr) {
    take_profile(reply->request, reply->json);
    if (phase_ == Phase::fetching) build_when_fetched();
    return {};
  }
  if (const auto* part = std::get_if<protocol::Part>(&message); part && phase_ == Phase::fetching) {
    auto messages = as_messages(fetcher_->on_part(*part, now));
    build_when_fetched();
    return messages;
  }
  const auto* stored = std::get_if<protocol::PartStored>(&message);
  if (stored != nullptr && phase_ == Phase::uploading) {
    auto messages = as_messages(uploader_->on_stored(*stored, now));
    end_when_uploaded();
    return messages;
  }
  return {};
}

void Preparation::on_refused(const protocol::Refused& refused) {
  std::optional<Error> error;
  if (phase_ == Phase::fetching) error = fetcher_->on_refused(refused);
  if (phase_ == Phase::uploading) error = uploader_->on_refused(refused);
  if (error) fail(Cause::passing, "its files cannot be moved: " + error->message);
}

void Preparation::build_when_fetched() {
  const bool all = std::all_of(order_.files.begin(), order_.files.end(),
                               [&](const auto& file) { return fetcher_->has(file); });
  if (phase_ != Phase::fetching) return;
  if (!all && fetcher_->idle()) {
    return fail(Cause::passing, "its files cannot be fetched: " + fetcher_->problem());
  }
  if (!all || !unanswered_.empty()) return;
  if (const Status linked = link_files(); !linked) {
    return fail(Cause::passing, linked.error().message);
  }
  phase_ = Phase::building;
  builder_ = std::thread([this] { run_builder(); });
}

Status Preparation::link_files() const {
  for (const protocol::FileRef& file : order_.files) {
    if (!is_valid_name(file.name)) {
      return Error{ErrorKind::invalid, "'" + file.name + "' is not allowed as a file's name"};
    }
    const fs::path source = fetcher_->path_of(file);
    const fs::path target = folder_ / "model" / file.name;
    std::error_code error;
    fs::create_hard_link(source, target, error);
    if (error) fs::copy_file(source, target, error);  // some file systems know no hard links
    if (error) {
      return Error{ErrorKind::io, "cannot write " + target.string() + ": " + error.message()};
    }
  }
  return {};
}

Status Preparation::verify_kept_files() const {
  for (const protocol::FileRef& file : kept_files_) {
    const auto digest = FileDigester(fetcher_->path_of(file)).whole();
    if (digest && *digest == file.digest) continue;
    empty(folder_ / "files");
    return Error{ErrorKind::corrupt,
                 "the manager's copy of " + file.name + " is damaged, and will be fetched again"};
  }
  return {};
}

void Preparation::run_builder() {
  BuildDone done;
  done.work = order_.work;
  if (const Status verified = verify_kept_files(); !verified) {
    done.failure = BuildFailure{Cause::passing, verified.error().message};
    return post_(std::move(done));
  }
  try {
    const BuildResult result =
        build_({order_.model, folder_ / "model", folder_ / "bundles", order_.wanted_plan_json,
                order_.wanted_objective, order_.devices, order_.repairs, order_.running, profiles_,
                order_.spec, order_.deployment, order_.expects_stream},
               cancelled_);
    if (const auto* built = std::get_if<Built>(&result)) {
      const Status added = add_bundles(*built, folder_ / "bundles", done);
      if (!added) done.failure = BuildFailure{Cause::passing, added.error().message};
    } else {
      done.failure = std::get<BuildFailure>(result);
    }
  } catch (const std::exception& problem) {  // out of memory
    done.failure = BuildFailure{Cause::passing, problem.what()};
  }
  post_(std::move(done));
}

std::vector<protocol::Message> Preparation::on_built(const BuildDone& done, Milliseconds now) {
  if (done.work != order_.work || phase_ != Phase::building) return {};
  if (done.failure || cancelled_) {
    const BuildFailure failure = done.failure.value_or(BuildFailure{Cause::passing, kCancelled});
    fail(failure.cause, failure.message);
    return {};
  }
  prepared_.plan_json = done.plan_json;
  prepared_.bundles = done.bundles;
  uploader_ = done.uploader;
  if (!order_.repairs) {
    for (const protocol::FileRef& file : order_.files) uploader_->skip(file);
    for (const protocol::BundleRef& running : order_.were) {
      for (const protocol::FileRef& file : running.files) uploader_->skip(file);
    }
  }
  phase_ = Phase::uploading;
  return on_tick(now);
}

void Preparation::end_when_uploaded() {
  if (phase_ != Phase::uploading || !uploader_->idle()) return;
  phase_ = Phase::ended;
  outcome_ = prepared_;
}

}  // namespace hyps::manager

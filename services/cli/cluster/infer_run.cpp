#include "services/cli/cluster/infer_run.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include "common/api/admin/recheck_job.hpp"
#include "common/cluster/protocol/model_spec.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/local/deferred_signal.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/cli/output/coco.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/progress.hpp"
#include "services/cli/output/result_file.hpp"
#include "services/cli/output/result_printer.hpp"
#include "services/cli/output/run_summary.hpp"
#include "services/cli/search/maker.hpp"

namespace hyps::cli {
namespace {

// Whether sending the file again would end the same way. Other outcomes are not saved, so that
// the next run retries them.
bool is_final(const reply::Outcome& outcome, const Frames::Frame& frame) {
  std::error_code unknown;  // A file that cannot be read may be on a disk that returns.
  if (!frame.data)
    return frame.data.error().kind == ErrorKind::invalid &&
           (frame.number > 0 || std::filesystem::is_regular_file(frame.name, unknown));
  return outcome.is_done() || outcome.is_failure_of_image();
}

class Inference {
 public:
  Inference(const Cli& cli, InferRun options) : cli_(cli), options_(std::move(options)) {}

  Result<int> run() {
    HYPS_TRY(const CocoIds ids, CocoIds::read(options_.annotations));
    HYPS_TRY(Texts files, prepare());
    for (const std::string& file : files)
      printer_.expect_name(file.size() + (is_video(file) ? std::string_view("#10000").size() : 0));
    HYPS_TRY(const int bits, ask_stated_bits());
    frames_.emplace(std::move(files), options_.fps, bits);
    HYPS_CHECK(send_all());
    if (events_) HYPS_CHECK(events_->print(cli_, *client_, frame_names_, frame_results_));
    if (events_ && !options_.draw.empty()) HYPS_CHECK(events_->draw(frame_results_));
    if (!options_.coco.empty() && unsaved_ == 0)
      HYPS_CHECK(write_coco(options_.save, ids, options_.coco));
    HYPS_CHECK(drawing_);
    return code_;
  }

 private:
  // Returns the files to send. Mistakes in the arguments need no cluster to be found.
  Result<Texts> prepare() {
    FolderSearch search{
        options_.recursive, {}, options_.excluded, options_.included, options_.draw};
    if (!options_.save.empty()) {
      HYPS_CHECK(connect());
      HYPS_CHECK(open_file());
      // The names of drawn images depend on the whole list.
      if (options_.draw.empty())
        search.is_done = [this](const std::string& path) { return saved_->is_current(path); };
    }
    HYPS_TRY(Texts files, pictures_of(options_.images, search));
    for (const std::string& file : files) {
      if (saved_) saved_->is_current(file);
    }
    if (!options_.coco.empty())
      HYPS_CHECK(check_outputs({options_.coco}, {options_.save, options_.annotations}));
    if (options_.events) {
      events_ = {files, options_.fps, options_.draw, *options_.events,
                 std::chrono::seconds(options_.timeout_s)};
      HYPS_CHECK(events_->check());
    } else if (!options_.draw.empty()) {
      drawn_ = drawn_names(files, options_.draw, [this](const std::string& image) {
        return saved_ && !saved_->has_row(image);
      });
      inputs_ = files;
      HYPS_CHECK(check_copies());
    }
    if (!client_) HYPS_CHECK(connect());
    return files;
  }

  // A video's frames get numbered names, which are checked as they are drawn.
  [[nodiscard]] Status check_copies() const {
    Texts copies;
    for (std::size_t i = 0; i < drawn_.size(); ++i) {
      std::error_code unknown;
      const bool is_taken = std::filesystem::exists(drawn_[i], unknown);
      if (!is_taken || !is_video(inputs_[i])) copies.push_back(drawn_[i]);
    }
    return check_drawn(copies, inputs_);
  }

  Status connect() {
    HYPS_TRY(client_, connect_client(cli_, Milliseconds(5000)));
    std::string& model = options_.manner.model;
    HYPS_TRY(model, choose_model(*client_, model));
    if (events_) HYPS_CHECK(check_labels(*client_, model, events_->rules));
    if (events_ && !events_->rules.recheck.empty()) {
      Catalog catalog(*client_);
      HYPS_TRY(events_->labels, labels_for_recheck(catalog, model, events_->rules.recheck));
    }
    return {};
  }

  // What determines the results. A role that may not query the hub knows only the model's name.
  Result<std::string> ask_settings() {
    auto model = reply::ask<reply::ModelDetails>(*client_, options_.manner.model);
    if (!model && !is_refusal(model.error())) return model.error();
    if (!model) model = reply::ModelDetails();
    revision_ = model->revision;
    maker_ = maker_of(*model);
    return dump({options_.manner.model, options_.fps, model->fast && options_.manner.keep_outputs,
                 model->revision, model->weights, model->precision, model->windows, model->then,
                 model->max_crops.value_or(0)});
  }

  // A large image is reduced to 8 bits here, so this must know the model's setting `bits`.
  Result<int> ask_stated_bits() {
    const auto model = reply::ask<reply::ModelDetails>(*client_, options_.manner.model);
    if (!model) return is_refusal(model.error()) ? Result(0) : model.error();
    HYPS_TRY(const protocol::ModelSpec spec, protocol::decode_spec(dump(model->spec)));
    const auto settings = image::parse_preprocess(spec.reading);
    return settings ? settings->bits : 0;  // The workers report settings that cannot be read.
  }

  Status open_file() {
    HYPS_TRY(const std::string settings, ask_settings());
    HYPS_TRY(saved_, ResultFile::open(options_.save, settings));
    if (revision_.empty()) revision_ = saved_->revision();
    if (saved_->earlier() == 0) return {};
    fmt::print(stderr, "{} already has {} results, of which {} are failures\n", options_.save,
               saved_->earlier(), saved_->earlier_failures());
    return {};
  }

  Status send_all() {
    const DeferredSignal signal;
    Interview::Listener listener{std::bind_front(&Inference::wants, this),
                                 std::bind_front(&Inference::take, this),
                                 [this] { return tick(); }};
    if (saved_)
      listener.job_for = [this](const Frames::Frame& frame) {
        return saved_->job_for(frame.name, *frame.data);
      };
    listener.is_reusable = [this](const reply::Outcome& outcome) {
      return outcome.is_done() && has_files_revision(outcome);
    };
    Interview& interview = interview_.emplace(*client_, options_.manner, std::move(listener));
    Status status = interview.run(*frames_, options_.timeout_s);
    if (!saved_ && DeferredSignal::has_arrived()) interview.cancel();
    if (status && !interview.is_complete() && !DeferredSignal::has_arrived()) {
      const std::string& name = options_.manner.model;
      const auto model = reply::ask<reply::ModelDetails>(*client_, name, Milliseconds(2000));
      status = interview.give_up(
          *frames_,
          fmt::format("no result for {} s{}", options_.timeout_s,
                      model && !model->problem.empty() ? "; " + name + ": " + model->problem : ""));
      code_ = kDisconnected;
    }
    progress_.clear();
    for (const auto& [position, result] : early_) printer_.add(result.first, result.second);
    if (prints() && (status || printed_ + early_.size() > 0)) printer_.finish();
    print_summary(interview.is_complete());
    if (!status || !saved_) return status;
    if (saved_->earlier_failures() > 0 && code_ == kOk) code_ = kBadResult;
    HYPS_CHECK(saved_->sync());
    // A rewritten file names its jobs differently, so none may be left to take over.
    return interview.is_complete() ? saved_->rewrite() : Status();
  }

  [[nodiscard]] bool prints() const { return !events_ && (!saved_ || cli_.json()); }

  [[nodiscard]] bool has_files_revision(const reply::Outcome& outcome) const {
    return revision_.empty() || outcome.revision.empty() || outcome.revision == revision_;
  }

  // A file holds the results of one revision only.
  Status check_revision(ImageOutcome& outcome) {
    if (!has_files_revision(outcome)) {
      return invalid(fmt::format(
          "the model was replaced: {0} is for revision {1:.8}, and {2} now has revision {3:.8}. "
          "Choose another file, or run `hyps rollback {2}` and repeat this command",
          options_.save, revision_, options_.manner.model, outcome.revision));
    }
    if (revision_.empty()) revision_ = outcome.revision;
    outcome.revision = revision_;
    return {};
  }

  bool wants(const Frames::Frame& frame) {
    if (!saved_ || saved_->claim(frame.name, frame.data ? *frame.data : Blob())) return true;
    ++unwanted_;
    return false;
  }

  Status take(std::size_t position, const Frames::Frame& frame, Json json) {
    if (!frame.data && DeferredSignal::has_arrived())
      return {};  // The signal has ended ffmpeg too.
    HYPS_TRY(auto outcome, reply::read<ImageOutcome>(json));
    if (saved_) HYPS_CHECK(check_revision(outcome));
    if (!outcome.revision.empty()) json["revision"] = outcome.revision;
    const auto result = outcome.is_done()
                            ? read_result(json)
                            : invalid(outcome.error.empty() ? "no result" : outcome.error);
    if (result) {
      if (!options_.coco.empty() && !result->is(ImageResult::Kind::boxes))
        return invalid("--coco needs a detector");
      summary_.add(*result);
      draw(frame, *result);
    } else if (outcome.state != protocol::JobState::superseded) {
      summary_.add_failure(frame.name, result.error().message);
      code_ = kBadResult;
    }
    if (events_) keep_for_events(position, frame, result);
    if (saved_ && !maker_.is_null() && json.contains("embedding")) json[Index::kMakerKey] = maker_;
    json["image"] = outcome.image = frame.name;
    outcome.time_s = frame.time_s;
    if (frame.time_s) json["time_s"] = *frame.time_s;
    if (!is_final(outcome, frame)) {
      ++unsaved_;
    } else if (saved_) {
      HYPS_CHECK(saved_->append(json, outcome));
    }
    if (prints()) early_.try_emplace(position, std::move(json), outcome);
    for (; early_.contains(printed_); early_.erase(printed_++))
      printer_.add(early_[printed_].first, early_[printed_].second);
    return {};
  }

  void keep_for_events(std::size_t position, const Frames::Frame& frame,
                       const Result<ImageResult>& result) {
    frame_names_.resize(std::max(frame_names_.size(), position + 1));
    frame_results_.resize(frame_names_.size());
    frame_names_[position] = frame.name;
    if (result) frame_results_[position] = *result;
    if (!result)
      fmt::print(stderr, "{}: {}\n", printable(frame.name), printable(result.error().message));
    frame_results_[position].times.time_s = frame.time_s;
  }

  // A failure is reported at the end, so that it costs no results.
  void draw(const Frames::Frame& frame, const ImageResult& result) {
    if (drawn_.empty() || !image::looks_like_image(*frame.data)) return;
    std::string name = drawn_[frame.file];
    if (frame.number > 0) name.insert(name.rfind('.'), fmt::format("-{:06}", frame.number));
    Status status = frame.number > 0 ? check_outputs({name}, inputs_) : Status();
    if (status) status = write_drawn(*frame.data, result, name);
    if (drawing_) drawing_ = status;
  }

  Status tick() {
    constexpr Milliseconds kPrintPeriod{1000};
    constexpr Milliseconds kSyncPeriod{10'000};
    const Milliseconds now = runtime::now().steady;
    if (now - printed_at_ < kPrintPeriod) return {};
    printed_at_ = now;
    progress_.clear();
    printer_.flush();
    if (saved_) explain_silence();
    if (!cli_.json() || ::isatty(STDOUT_FILENO) == 0)
      progress_.note(summary_.progress(saved_ ? saved_->earlier() : 0,
                                       frames_->expected_count() - unwanted_, now));
    if (!saved_ || now - synced_at_ < kSyncPeriod) return {};
    synced_at_ = now;
    return saved_->sync();
  }

  void explain_silence() {
    constexpr Milliseconds kWorthTelling{15'000};
    const bool is_away = interview_->silence() > kWorthTelling &&
                         (!client_->wait_for_broker(Milliseconds(0)) || !client_->is_hub_online());
    if (is_away == std::exchange(is_cluster_away_, is_away)) return;
    fmt::print(stderr, "{}\n",
               is_away ? fmt::format("the broker or the hub is unreachable; waiting for up to {} s",
                                     options_.timeout_s)
                       : "the cluster is back");
  }

  void print_summary(bool is_complete) {
    const auto is_folder = [](const std::string& path) {
      std::error_code unknown;
      return std::filesystem::is_directory(path, unknown);
    };
    if (saved_ || std::ranges::any_of(options_.images, is_folder))
      fmt::print(stderr, "{}", summary_.text(runtime::now().steady));
    fmt::print(stderr, "{}", summary_.limits_notice());
    for (const std::string& video : frames_->damaged()) {
      fmt::print(stderr, "{}: the video is damaged; some frames may be missing\n",
                 printable(video));
    }
    if (saved_ && saved_->moved() > 0 && is_complete)
      fmt::print(stderr, "{} had moved, and kept their rows\n", saved_->moved());
    if (saved_ && saved_->replaced() > 0)
      fmt::print(stderr, "{} had changed, and got a new row\n", saved_->replaced());
    if (saved_ && (!is_complete || unsaved_ > 0))
      fmt::print(stderr, "{} is incomplete. Repeat the command to continue.\n", options_.save);
  }

  const Cli& cli_;
  InferRun options_;
  std::unique_ptr<Client> client_;
  std::optional<Frames> frames_;
  std::optional<Interview> interview_;
  bool is_cluster_away_ = false;
  int code_ = kOk;

  ResultPrinter printer_{cli_.json(), options_.top};
  std::map<std::size_t, std::pair<Json, ImageOutcome>> early_;  // They wait for earlier positions.
  std::size_t printed_ = 0;
  Progress progress_{"inferring"};
  Milliseconds printed_at_ = runtime::now().steady, synced_at_ = printed_at_;
  RunSummary summary_{printed_at_};

  std::optional<ResultFile> saved_;
  std::string revision_;  // The one that the file is for, once that is known.
  Json maker_;
  std::size_t unwanted_ = 0, unsaved_ = 0;

  Texts drawn_, inputs_;  // By file.
  Status drawing_;
  std::optional<VideoEvents> events_;
  Texts frame_names_;
  std::vector<ImageResult> frame_results_;
};

}  // namespace

Result<int> infer(const Cli& cli, const InferRun& options) { return Inference(cli, options).run(); }

}  // namespace hyps::cli

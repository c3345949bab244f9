// hyps infer: images in, answers out.
#include <fmt/format.h>

#include <memory>
#include <utility>

#include "common/api/admin/recheck_job.hpp"
#include "common/base/printable.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/cluster/interview.hpp"
#include "services/cli/cluster/old_cluster.hpp"
#include "services/cli/cluster/video_events.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

struct InferOptions {
  std::vector<std::string> images;
  Interview::Manner manner;
  int timeout_s = 60;
  double fps = 0;
  int top = 0;       // one class, ten detections
  std::string draw;  // folder; empty: nothing is drawn
  bool events = false;
  SettingTexts regions;
  int confirm = tracking::kDefaultConfirm;
};

void add_rows(Table& table, const std::string& image, std::optional<double> time_s,
              const reply::Outcome& outcome, const std::vector<Finding>& findings) {
  const auto& [job, model, state, error, recoveries, latency_ms] = outcome;
  const std::string time = time_s ? fmt::format("{:.3f} s", *time_s) : "";
  if (state != "done") return table.add({image, state, "", "", "", "", job, time, error});
  std::vector<std::string> rest{fmt::format("{}.0", latency_ms.value_or(0)), job, time,
                                recoveries > 0 ? fmt::format("{} recoveries", recoveries) : ""};
  std::string name = image;
  for (const Finding& found : findings) {
    table.add({std::exchange(name, ""), found.what, found.score, found.box, found.then, rest[0],
               rest[1], rest[2], rest[3]});
    rest.assign(rest.size(), "");
  }
}

// Why nothing is computed, if the hub knows it.
std::string problem_of(Client& client, const std::string& model) {
  const auto reply = reply::ask<reply::ModelDetails>(client, model, Milliseconds(2000));
  const std::string problem = reply.ok() ? reply->problem : "";
  return problem.empty() ? "" : "; " + model + ": " + problem;
}

// In an answer's place.
nlohmann::json no_answer(const std::string& job, int timeout_s, const std::string& problem) {
  nlohmann::json answer{{"state", "unanswered"},
                        {"error", fmt::format("no result for {} s{}", timeout_s, problem)}};
  if (!job.empty()) answer["job"] = job;  // else it was not even asked
  return answer;
}

// Those that were answered; what was sent may be a tensor.
Status draw_all(const std::vector<std::string>& files, const std::vector<ImageResult>& results,
                const InferOptions& options) {
  const auto names = drawn_names(files, options.draw);
  Frames frames(files, options.fps);
  for (const ImageResult& result : results) {
    const auto frame = frames.next();
    if (!frame || !result.job) continue;
    HYPS_TRY(const Blob picture, frame->data);
    std::string name = names[frame->file];
    if (frame->number > 0) {
      name.insert(name.rfind('.'), fmt::format("-{:06}", frame->number));
      HYPS_CHECK(check_outputs({name}, files));
    }
    if (image::looks_like_image(picture)) HYPS_CHECK(write_drawn(picture, result, name));
  }
  return {};
}

Result<int> run(const Cli& cli, const InferOptions& options) {
  HYPS_TRY(const auto files, pictures_of(options.images));
  Camera camera;
  camera.confirm = options.confirm;
  HYPS_CHECK(fill(camera, options.regions));
  VideoEvents events{files, options.fps, options.draw, camera,
                     std::chrono::seconds(options.timeout_s)};
  if (options.events) {
    HYPS_CHECK(events.check());
  } else if (!options.draw.empty()) {
    HYPS_CHECK(check_outputs(drawn_names(files, options.draw), files));
  }
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  Interview::Manner manner = options.manner;
  HYPS_TRY(manner.model, choose_model(*client, manner.model));
  HYPS_CHECK(check_labels(*client, manner.model, events.rules));
  if (const std::string& recheck = events.rules.recheck; !recheck.empty()) {
    Catalog catalog(*client);
    HYPS_TRY(events.labels, labels_for_recheck(catalog, manner.model, recheck));
  }
  if (manner.durability == "none") {  // A role that may not query the hub cannot find out.
    if (const auto peers = Peers::of(*client)) HYPS_CHECK(peers->check_durability("none"));
  }
  Interview interview(*client, manner);
  Frames frames(files, options.fps);
  HYPS_TRY(const auto answers, interview.run(frames, options.timeout_s));
  std::vector<std::string> images = interview.names();
  for (const std::string& file : frames.unread()) images.push_back(file);
  auto unanswered = interview.unanswered();
  const std::string problem =
      answers.size() < images.size() ? problem_of(*client, manner.model) : "";
  Table table({"IMAGE", "ANSWER", "SCORE", "BOX", "THEN", "MS", "JOB", "TIME", ""});
  nlohmann::json all = nlohmann::json::array();
  std::vector<ImageResult> results(images.size());  // They stay empty for failures.
  int code = kOk;
  for (std::size_t i = 0; i < images.size(); ++i) {
    const std::string key = std::to_string(i);
    const auto found = answers.find(key);
    const nlohmann::json answer = found != answers.end()
                                      ? found->second
                                      : no_answer(unanswered[key], options.timeout_s, problem);
    if (found == answers.end()) code = kDisconnected;
    HYPS_TRY(const auto outcome, reply::read<reply::Outcome>(answer));
    auto result = outcome.state == "done"
                      ? read_result(answer)
                      : invalid(outcome.error.empty() ? "no result" : outcome.error);
    if (result) results[i] = std::move(*result);
    if (!result && code == kOk && outcome.state != "superseded") code = kBadResult;
    if (!result && options.events) {
      fmt::print(stderr, "{}: {}\n", printable(images[i]), printable(result.error().message));
    }
    results[i].times.time_s = frames.time_of(i);
    all.push_back(answer);
    all.back()["image"] = images[i];
    if (const auto time_s = frames.time_of(i)) all.back()["time_s"] = *time_s;
    add_rows(table, images[i], frames.time_of(i), outcome, findings_in(answer, options.top));
  }
  table.drop_if_empty("TIME");
  table.drop_if_empty("BOX");
  table.drop_if_empty("THEN");
  if (options.events) {
    HYPS_CHECK(events.print(cli, *client, images, results));
  } else {
    fmt::print("{}", cli.json()
                         ? all.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n"
                         : table.text());
  }
  fmt::print(stderr, "{}", omitted_crops_notice(results));
  for (const std::string& video : frames.damaged()) {
    fmt::print(stderr,
               "{}: the video is damaged; some frames may be missing or have wrong results\n",
               printable(video));
  }
  if (options.draw.empty()) return code;
  HYPS_CHECK(options.events ? events.draw(results) : draw_all(files, results, options));
  return code;
}

}  // namespace

void add_infer(Cli& cli) {
  auto options = std::make_shared<InferOptions>();
  const Arguments verb =
      cli.add_verb("infer", "Send images to the cluster and print the results", true);
  verb.option("images", &options->images,
              "JPEG, PNG, WebP, HEIC, PPM, TensorProto, .npy or .npz files, folders of them, "
              "videos, or - for "
              "standard input")
      .required();
  verb.option("--model", &options->manner.model, "Model to use; required if several are deployed");
  verb.option("--top", &options->top,
              "How many classes, or detections, to print [1 class, 10 detections]")
      .between(1, 100);
  verb.option("--draw", &options->draw,
              "Write annotated JPEG copies of the images into this folder; with --events, videos "
              "with the tracks");
  verb.option("--fps", &options->fps, "Frames to take from each second of a video [all]")
      .between(0.01, 1000.0);
  verb.flag("--events", &options->events,
            "Track the objects in videos, and print when they enter, leave and cross lines");
  add_camera_options(verb, options->regions, true, {"only", "recheck", "zones", "lines", "masks"});
  verb.option("--confirm", &options->confirm,
              "Frames that must show an object before it causes an event")
      .between(1, tracking::kMaxConfirm)
      .show_default();
  verb.check([options] {
    std::erase_if(options->regions, [](const auto& one) { return one.second == Texts{""}; });
    const bool is_tuned =
        !options->regions.empty() || options->confirm != tracking::kDefaultConfirm;
    return is_tuned && !options->events
               ? "--only, --mask, --zone, --line, --confirm and --recheck need --events"
               : "";
  });
  verb.option("--batch", &options->manner.batch,
              "Send images in batches of this size, and wait for each batch's results")
      .between(std::size_t{1}, Interview::kInFlight);
  verb.option("--keep", &options->manner.keep,
              "newest replaces a waiting image with the next one from the same source; this "
              "overrides the model's setting")
      .one_of({"all", "newest"})
      .show_default();
  verb.option("--durability", &options->manner.durability,
              "none writes nothing to the hub's disk; this overrides the model's setting")
      .one_of({"full", "none"});
  verb.flag("--keep-outputs", &options->manner.keep_outputs,
            "Store the raw outputs, so that `hyps get output` need not recompute them");
  verb.option("--source", &options->manner.source,
              "Name of the source, such as `door`; it is included in the results");
  verb.option("--timeout", &options->timeout_s, "Give up after this many seconds without a result")
      .show_default();
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli

// hyps infer: images in, answers out.
#include <memory>

#include "services/cli/cluster/infer_run.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/output/result_file.hpp"

namespace hyps::cli {

namespace {

struct InferOptions : InferRun {
  bool tracks = false;
  SettingTexts regions;
  int confirm = tracking::kDefaultConfirm;
};

std::string saving_problem(const InferOptions& options) {
  const bool is_json_lines = ResultFile::is_json_lines(options.save);
  if (!options.annotations.empty() && options.coco.empty()) return "--annotations needs --coco";
  if (!options.coco.empty() && (!is_json_lines || !options.coco.ends_with(".json")))
    return "write --save RESULTS.jsonl --coco RESULTS.json";
  if (options.save.empty()) return {};
  if (!is_json_lines && !ResultFile::is_csv(options.save))
    return "the file of --save must end in .jsonl or .csv";
  if (options.tracks || options.manner.keep != "all" || std::ranges::count(options.images, "-") > 0)
    return "--save cannot be used with --events, --keep newest or standard input";
  return {};
}

Result<int> run(const Cli& cli, InferOptions options) {
  Camera camera;
  camera.confirm = options.confirm;
  HYPS_CHECK(fill(camera, options.regions));
  if (options.tracks) options.events = camera;
  if (options.timeout_s < 0) options.timeout_s = options.save.empty() ? 60 : 3600;
  options.manner.waits_for_room = !options.save.empty();
  return infer(cli, options);
}

}  // namespace

void add_infer(Cli& cli) {
  auto options = std::make_shared<InferOptions>();
  const Arguments verb =
      cli.add_verb("infer", "Send images to the cluster and print the results", true);
  verb.option("images", &options->images,
              "Image, TensorProto, .npy or .npz files, folders of them, videos, or - for "
              "standard input")
      .required();
  verb.option("--model", &options->manner.model, "Model to use; required if several are deployed");
  verb.flag("-r,--recursive", &options->recursive, "Also read the folders' subfolders");
  verb.option(
          "--exclude", &options->excluded,
          "Leave out the files and subfolders with this name; it may be a pattern such as '*.png'")
      .one_at_a_time();
  verb.option("--include", &options->included,
              "Also read the hidden or system folders with this name or pattern")
      .one_at_a_time();
  verb.option("--save", &options->save,
              "Write the results to this .jsonl or .csv file. Repeating the command continues "
              "where it stopped");
  verb.option("--coco", &options->coco,
              "With --save, finally write the boxes to this .json file in COCO's result format");
  verb.option(
          "--annotations", &options->annotations,
          "A COCO data set's .json file, from which --coco takes the IDs of images and categories")
      .existing_path();
  verb.option("--top", &options->top,
              "How many classes, or detections, to print [1 class, 10 detections]")
      .between(1, 100);
  verb.option("--draw", &options->draw,
              "Write annotated JPEG copies of the images into this folder; with --events, videos "
              "with the tracks");
  verb.option("--fps", &options->fps, "Frames to take from each second of a video [all]")
      .between(0.01, 1000.0);
  verb.flag("--events", &options->tracks,
            "Track the objects in videos, and print when they enter, leave and cross lines");
  add_camera_options(verb, options->regions, true,
                     {"only", "recheck", "zones", "lines", "masks", "applies_to", "min_stay"});
  verb.option("--confirm", &options->confirm,
              "Frames that must show an object before it causes an event")
      .between(1, tracking::kMaxConfirm)
      .show_default();
  verb.check([options] {
    std::erase_if(options->regions, [](const auto& one) { return one.second == Texts{""}; });
    const bool is_tuned =
        !options->regions.empty() || options->confirm != tracking::kDefaultConfirm;
    return is_tuned && !options->tracks ? "--applies-to, --min-stay, --only, --mask, --zone, "
                                          "--line, --confirm and --recheck need --events"
                                        : saving_problem(*options);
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
  verb.flag(
      "--keep-outputs", &options->manner.keep_outputs,
      "Keep the raw outputs and all checkpoints, for `hyps get output` and `hyps get checkpoints`");
  verb.option("--source", &options->manner.source,
              "Name of the source, such as `door`; it is included in the results");
  verb.option("--timeout", &options->timeout_s,
              "Give up after this many seconds without a result [60, or 3600 with --save]");
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli

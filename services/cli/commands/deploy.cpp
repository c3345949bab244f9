// hyps deploy: a model for a cluster.
#include "services/cli/cluster/deploy.hpp"

#include <memory>

namespace hyps::cli {

void add_deploy(Cli& cli) {
  auto options = std::make_shared<DeployOptions>();
  const Arguments verb = cli.add_verb("deploy", "Install a model on the cluster", false);
  verb.option("model", &options->files.model, "MODEL.onnx, or a name from `hyps models`")
      .required();
  verb.option("--name", &options->name, "Name of the model in the cluster [the file name]");
  options->files.add_options(verb);
  options->files.add_input(verb);
  options->fast.add_options(verb, /*takes_cameras=*/true);
  options->pipeline.add_options(verb, "this deployed model");
  options->cut.add_options(verb, false);
  verb.option("--replicas", &options->replication.replicas,
              "Number of workers that compute each partition")
      .between(1, partition::kMaxReplicas)
      .show_default();
  verb.option("--quorum", &options->replication.quorum,
              "Number of replicas that must agree [a majority]");
  verb.option("--replica-mode", &options->replica_mode,
              "majority waits for a quorum; first forwards the first result and checks it "
              "afterwards; standby keeps replicas for failover, without voting")
      .one_of({"majority", "first", "standby"})
      .show_default();
  verb.option(
          "--known", &options->known,
          "Test image for spot checks, which find workers that return wrong results (repeatable)")
      .existing_path();
  verb.option("--keep", &options->keep,
              "all processes every image; newest, for cameras, replaces a waiting image with the "
              "next one from the same source")
      .one_of({"all", "newest"})
      .show_default();
  verb.option("--durability", &options->durability,
              "full stores every job on disk; none, for live frames, writes nothing and loses the "
              "frames in flight if the hub crashes")
      .one_of({"full", "none"})
      .show_default();
  verb.option("--timeout", &options->timeout_s,
              "Seconds to wait until the model is ready [120, plus 1 per MB of weights; less if it "
              "fits no worker]");
  verb.flag("--no-wait", &options->no_wait, "Return as soon as the hub has stored the model");
  verb.flag("--no-test", &options->no_test,
            "Do not run a test input through the model before the upload");
  verb.group("Windows and second models", {"--windows", "--then", "--max-crops"});
  verb.group("Redundancy", {"--replicas", "--quorum", "--replica-mode", "--known"});
  verb.group("Research and manual partitioning",
             {"--threshold", "--memory", "--workers", "--cut-after", "--slices", "--tiles",
              "--plan", "--strategy", "--pin", "--forbid", "--tiers"});
  cli.when_given(verb, [&cli, options] { return deploy(cli, *options); });
}

}  // namespace hyps::cli

#include "services/cli/cluster/update.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/printable.hpp"
#include "common/base/shell_word.hpp"
#include "common/plan/planning/wanted_replication.hpp"
#include "services/cli/models/model_source.hpp"

namespace hyps::cli {
namespace {

void copy_option(const std::string& key, DeployOptions from, DeployOptions& to) {
  row_of(settings_of(to), key).read(row_of(settings_of(from), key).json());
}

// Whether the options ask for two ways to cut or to compute, of which only one can apply.
bool has_alternatives(const DeployOptions& options) {
  CutOptions cut = options.cut;
  const bool has_plan = !std::exchange(cut.plan_file, "").empty();
  const bool is_cut = has_plan || cut.given();
  const bool is_by_hand =
      !cut.threshold.empty() || !cut.cut_after.empty() || !cut.slices.empty() || !cut.tiles.empty();
  const bool is_for_throughput = cut.objective.empty() || cut.objective == "throughput";
  const bool is_for_speed = is_for_throughput || cut.objective == "latency";
  const bool has_regions = options.pipeline.apply_to({});
  return (has_plan && cut.given()) || (!cut.threshold.empty() && !cut.memory.empty()) ||
         (is_by_hand && (cut.names_workers() || !is_for_speed)) ||
         (has_regions && (is_cut || !cut.objective.empty())) ||
         (options.fast.is_on &&
          (is_cut || !is_for_throughput || options.files.precision == "fp16"));
}

// Whether a named option takes the place of this deployed one. Windows and second models change
// the results, so they never yield. Neither does voting, which is no alternative to anything.
bool yields(const std::string& key, const DeployOptions& deployed, const DeployOptions& wanted) {
  if (key == "windows" || key == "then") return false;
  return std::ranges::any_of(wanted.named, [&](const std::string& named) {
    DeployOptions pair;
    copy_option(key, deployed, pair);
    copy_option(named, wanted, pair);
    return has_alternatives(pair);
  });
}

// The origin has absolute paths, as FILE or NAME=FILE.
bool names_missing_file(const std::string& text) {
  const std::string path = text.starts_with('/') ? text : text.substr(text.find('=') + 1);
  std::error_code ignored;
  return path.starts_with('/') && !std::filesystem::exists(path, ignored);
}

// A folder and the model's file in it are the same source.
std::filesystem::path file_of_source(const std::string& source) {
  std::error_code ignored;
  const auto found = find_model(source);
  const auto file = found ? found->file : std::filesystem::path(source) / "model.onnx";
  return std::filesystem::weakly_canonical(file, ignored);
}

// Whether both name one file or folder, or one model on Hugging Face in any revision.
bool is_same_source(const std::string& a, const std::string& b) {
  if (names_repository(a) || names_repository(b))
    return a.substr(0, a.find('@')) == b.substr(0, b.find('@'));
  if (!a.starts_with('/') || !b.starts_with('/')) return a == b;  // One is a built-in name.
  std::error_code ignored;
  return std::filesystem::equivalent(a, b, ignored) || file_of_source(a) == file_of_source(b);
}

}  // namespace

Update::Update(Deployed deployed, DeployOptions wanted, const std::string& file)
    : deployed_(std::move(deployed)), wanted_(std::move(wanted)) {
  if (const auto source = find_model(file)) file_ = source->file;
  is_same_source_ = is_recorded() && is_same_source(deployed_.options.files.model,
                                                    given_settings(wanted_).at("file").front());
  if (is_same_source_) return;
  is_same_files_ = has_same_files();
  is_same_network_ = is_same_files_ || deployed_.has_network(file_);
}

// The fingerprint covers the user's own files, even if the hub has a converted network.
bool Update::has_same_files() const {
  DeployOptions moved = deployed_.options;
  for (const Setting& row : settings_of(moved)) {
    if (row.key == "file" || (row.is(Setting::kPath) && names(row.key)))
      copy_option(row.key, wanted_, moved);
  }
  return deployed_.has_fingerprint_of(moved);
}

Status Update::check_name() const {
  if (!wanted_.name.empty() || is_same_source_ || is_same_network_) return {};
  const std::string& name = deployed_.model.name;
  if (is_upload()) {
    return invalid(fmt::format(
        "the model {} already exists. To replace it, enter that name; to keep both, enter another",
        name));
  }
  return invalid(fmt::format(
      "the model {} already exists, and came from {}. To replace it, add --name {}; to keep both, "
      "choose another --name",
      name,
      is_recorded() ? printable(deployed_.options.files.model) : "a file that was not recorded",
      shell_word(name)));
}

Status Update::keep_options() {
  if (wanted_.resets) return {};
  HYPS_CHECK(check_unrecorded());
  for (const auto& [key, texts] : given_settings(deployed_.options)) {
    if (key == "file" || names(key)) continue;
    const bool is_outdated = !is_same_source_ && !is_same_network_ && has_own_file_for(key);
    if (is_outdated || yields(key, deployed_.options, wanted_)) {
      dropped_[key] = texts;
    } else {
      kept_[key] = texts;
    }
  }
  for (const auto& [key, texts] : kept_) copy_option(key, deployed_.options, wanted_);
  if (!wanted_.fast.is_on) drop("calibrate");
  if (!planning::wanted_replication(wanted_.spec)) drop("quorum");
  if (!planning::wanted_replication(wanted_.spec)) drop("replica_mode");
  return check_kept();
}

void Update::drop(const std::string& key) {
  if (!kept_.contains(key)) return;
  dropped_.insert(kept_.extract(key));
  copy_option(key, {}, wanted_);
}

bool Update::has_own_file_for(const std::string& key) const {
  const auto has = [&](const char* ending) {
    std::error_code ignored;
    return std::filesystem::exists(std::filesystem::path(file_).replace_extension(ending), ignored);
  };
  return (key == "labels" && has(".labels.txt")) ||
         (key == "preprocess" && (has(".yaml") || has(".yml")));
}

Status Update::check_kept() const {
  DeployOptions any;
  const SettingTable table = settings_of(any);
  for (const auto& [key, texts] : kept_) {
    const std::string had = "was deployed with" + as_options({{key, texts}});
    const bool describes_network = key == "labels" || key == "classes" || key == "preprocess" ||
                                   key == "input" || key == "plan";
    if (describes_network && !is_same_source_ && !is_same_network_)
      return undecided(had + ", which describes another file", key);
    if (row_of(table, key).is(Setting::kPath) && std::ranges::any_of(texts, names_missing_file))
      return undecided(had + ", which is missing here", key);
  }
  return {};
}

// Early releases recorded no options. The model's files show that it had these, but not their
// values.
Status Update::check_unrecorded() const {
  if (is_recorded()) return {};
  const protocol::ModelSpec& spec = deployed_.options.spec;
  const bool has_cuts = !spec.plan_json.empty() && !spec.has_constraints() && !wanted_.cut.given();
  for (const auto& [key, was_given] :
       {std::pair("plan", has_cuts), std::pair("known", deployed_.has_file("known")),
        std::pair("calibrate", deployed_.has_file("fast.onnx") && !names("fast")),
        std::pair("input", !spec.constants.empty())}) {
    if (was_given && !names(key))
      return undecided(fmt::format("has a value for --{} that was not recorded", key), key);
  }
  return {};
}

Status Update::check_complete(const Model& model) const {
  if (wanted_.resets || is_same_source_ || is_same_files_) return {};
  if (is_recorded() && !is_same_network_) return {};  // Another network has its own files.
  if (!names("labels") && model.labels_text.empty() && deployed_.has_file("labels.txt"))
    return undecided("has labels, but this file has none beside it", "labels");
  const bool may_differ = names("preprocess") || names("input") || names("fast") ||
                          dropped_.contains("fast") || has_own_file_for("preprocess");
  if (is_same_network_ && !may_differ && !deployed_.reads_like(model))
    return undecided("has other settings than this file, which has no YAML file", "preprocess");
  return {};
}

Error Update::undecided(const std::string& reason, const std::string& key) const {
  return invalid(fmt::format("{0} {1}. Give --{2} again, or drop it with --unset {2}",
                             deployed_.model.name, reason, key));
}

std::string Update::notice() const {
  std::string lines;
  if (!kept_.empty())
    lines += "keeping" + as_options(kept_) + "; --unset OPTION drops one, and --reset all\n";
  if (!dropped_.empty())
    lines += "dropping" + as_options(dropped_) + ", which this deployment supersedes\n";
  return lines;
}

}  // namespace hyps::cli

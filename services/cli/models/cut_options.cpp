#include "services/cli/models/cut_options.hpp"

#include <charconv>

#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/plan/planning/stream.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::cli {
namespace {

constexpr std::size_t kMaxPlanBytes = 4U << 20U;

Result<std::map<std::string, int>> parse_slices(const std::string& text) {
  std::map<std::string, int> slices;
  for (const std::string& item : split(text, ',')) {
    const std::size_t equals = item.find('=');
    int count = 0;
    const char* end = item.data() + item.size();
    if (equals == std::string::npos ||
        std::from_chars(item.data() + equals + 1, end, count).ptr != end || count < 1) {
      return Error{ErrorKind::invalid, "'" + item + "' has no count; write LAYER=COUNT"};
    }
    slices[item.substr(0, equals)] = count;
  }
  return slices;
}

// "4", or "2x3": rows of so many tiles each.
std::optional<std::pair<int, int>> parse_grid(std::string_view text) {
  const std::size_t times = std::min(text.find_first_of("xX"), text.size());
  const auto number = [](std::string_view digits) {
    int value = 0;
    const char* const end = digits.data() + digits.size();
    const auto parsed = std::from_chars(digits.data(), end, value);
    return parsed.ec == std::errc() && parsed.ptr == end && value <= 1024 ? value : 0;
  };
  const int rows = number(text.substr(0, times));
  const int columns = times == text.size() ? 1 : number(text.substr(times + 1));
  if (rows < 1 || columns < 1) return std::nullopt;
  return std::pair{rows, columns};
}

// "conv1_1..pool1=4": those layers and what is between them, or one layer.
Result<std::vector<partition::Request::Tiles>> parse_tiles(const std::string& text) {
  std::vector<partition::Request::Tiles> tiles;
  for (std::string item : split(text, ',')) {
    constexpr std::string_view kReuse = ":reuse";
    const bool reuse = item.ends_with(kReuse);
    if (reuse) item.resize(item.size() - kReuse.size());
    const std::size_t equals = item.find('=');
    const auto grid = equals == std::string::npos
                          ? std::nullopt
                          : parse_grid(std::string_view(item).substr(equals + 1));
    if (!grid) {
      return Error{ErrorKind::invalid, "'" + item +
                                           "' has no count; write FIRST..LAST=COUNT, or "
                                           "FIRST..LAST=2x3 for a grid"};
    }
    const std::string layers = item.substr(0, equals);
    const std::size_t dots = layers.find("..");
    const bool is_one = dots == std::string::npos;
    tiles.push_back({.first = layers.substr(0, dots),
                     .last = is_one ? layers : layers.substr(dots + 2),
                     .count = grid->first * grid->second,
                     .columns = grid->second,
                     .reuse = reuse});
  }
  return tiles;
}

}  // namespace

Result<Model> load_model(ModelFiles files, const CutOptions& cut) {
  HYPS_TRY(Model model, load_model(files));
  if (cut.plan_file.empty() || !keeps_int8_weights(model)) return model;
  HYPS_TRY(const partition::Plan plan, plan_with(model, cut));
  if (plan.model_digest.high == partition::structure_digest_of(model.graph)) return model;
  files.widens_int8 = true;
  return load_model(files);
}

Result<planning::Wishes> wishes_of(const CutOptions& options) {
  return planning::parse_wishes(options.pins, options.forbidden, options.tiers);
}

Result<std::vector<planning::Device>> devices_for(const CutOptions& options) {
  if (!options.devices.empty()) return options.devices;
  std::int64_t memory = std::int64_t{1} << 40U;
  if (!options.memory.empty()) {
    HYPS_TRY(memory, parse_bytes(options.memory));
  }
  std::vector<planning::Device> devices;
  for (int i = 1; i <= options.workers; ++i) {
    devices.push_back({.id = WorkerId("w" + std::to_string(i)),
                       .memory_bytes = memory,
                       .safe_zone = true,
                       .hub = {.disk_rate = planning::tuning::kCardWriteRate}});
  }
  return devices;
}

Result<partition::Plan> plan_with(const Model& model, const CutOptions& options) {
  using partition::Objective;
  HYPS_TRY(const Objective objective,
           partition::objective_named(options.objective.empty() ? "latency" : options.objective));
  if (!options.plan_file.empty()) {
    HYPS_TRY(const std::string text, read_text_file(options.plan_file, kMaxPlanBytes));
    auto plan = partition::plan_from_json(text);
    if (!plan) return plan.error().about(options.plan_file);
    HYPS_CHECK(partition::check(*plan));
    return plan;
  }
  std::int64_t memory = 0;
  if (!options.memory.empty()) {
    HYPS_TRY(memory, parse_bytes(options.memory));
  }
  HYPS_TRY(const auto devices, devices_for(options));
  const planning::Strategy strategy = planning::strategy_named(options.strategy);
  const bool by_hand = !options.threshold.empty() || !options.cut_after.empty() ||
                       !options.slices.empty() || !options.tiles.empty();
  HYPS_TRY(planning::Wishes wishes, wishes_of(options));
  wishes.replication = options.replication;
  const bool is_for_devices = options.names_workers() || objective > Objective::throughput;
  if (is_for_devices && (by_hand || devices.empty())) {
    return Error{ErrorKind::invalid,
                 by_hand ? "--strategy, --pin, --forbid, --tiers and --objective choose where to "
                           "cut: leave out --threshold, --cut-after, --slices and --tiles"
                         : "--strategy, --pin, --forbid, --tiers and --objective need devices: "
                           "give their number with --workers"};
  }
  if (!devices.empty() && !by_hand) {
    auto plan = planning::plan_for(model.graph, model.name, devices, objective, strategy, wishes);
    if (plan && options.replication.replicas > 1) partition::replicate(*plan, options.replication);
    return plan;
  }
  partition::Request request;
  request.model_name = model.name;
  request.threshold = {partition::Threshold::Unit::bytes,
                       memory > 0 ? memory : (std::int64_t{1} << 40U)};
  if (!options.threshold.empty()) {
    HYPS_TRY(const std::int64_t parameters, parse_count(options.threshold));
    request.threshold = {partition::Threshold::Unit::parameters, parameters};
  }
  request.min_partitions = std::max(1, options.workers);
  request.cut_after = split(options.cut_after, ',');
  HYPS_TRY(request.slices, parse_slices(options.slices));
  HYPS_TRY(request.tiles, parse_tiles(options.tiles));
  HYPS_TRY(auto plan, partition::make_plan(model.graph, request));
  plan.objective = objective;
  return plan;
}

}  // namespace hyps::cli

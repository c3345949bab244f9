#include "common/plan/profile/node_times.hpp"

#include "common/base/file.hpp"

namespace hyps::profile {

Result<std::vector<planning::Taken>> taken_by(const cnn::Graph& graph, const Profile& profile) {
  HYPS_TRY(const auto layers, layers_of(graph));
  std::vector<double> seconds(graph.nodes.size());
  for (const Layer& layer : layers)
    seconds[layer.nodes.front()] = profile.processor_s(layer, profile.quiet);
  std::vector<planning::Taken> taken(1);
  for (std::size_t i = 0; i < graph.nodes.size(); ++i) {
    const auto flops = static_cast<double>(cnn::cost_of(graph, graph.nodes[i]).flops);
    taken.push_back({taken[i].seconds + seconds[i], taken[i].flops + flops});
  }
  return taken;
}

std::vector<Error> take_profiles(const std::filesystem::path& folder, const cnn::Graph& graph,
                                 std::vector<planning::Device>& devices) {
  std::vector<Error> problems;
  for (planning::Device& device : devices) {
    const std::filesystem::path file = folder / (device.id.text + ".json");
    std::error_code unknown;
    if (!std::filesystem::exists(file, unknown)) continue;
    const auto taken = [&]() -> Result<std::vector<planning::Taken>> {
      HYPS_TRY(const Blob text, read_file(file, kMostProfileBytes));
      HYPS_TRY(const Profile profile, profile_from_json(std::string(text.text())));
      return taken_by(graph, profile);
    }();
    if (taken) {
      device.taken = *taken;
    } else {
      problems.push_back(taken.error().about(file.string()));
    }
  }
  return problems;
}

}  // namespace hyps::profile

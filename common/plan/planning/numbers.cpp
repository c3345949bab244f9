#include "common/plan/planning/numbers.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <string>

#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/tuning.hpp"
#include "common/plan/planning/wire.hpp"

namespace hyps::planning {

std::size_t maker_of(const partition::LayerMap& map) {
  return static_cast<std::size_t>(std::max(map.maker, 0));  // the first reads the picture
}

namespace {

using partition::Layer;
using partition::Partition;

constexpr double kMayNotHave = std::numeric_limits<double>::infinity();

// That reads the picture.
Partition reading(const cnn::Graph& graph) {
  Partition part;
  part.kind = partition::Kind::ingest;
  part.outputs = graph.inputs;
  part.safe_zone = true;
  return part;
}

Partition as_partition(const Layer& layer, bool is_end) {
  Partition part;
  part.cost = layer.cost;
  part.nodes = layer.nodes;
  part.safe_zone = is_end;
  return part;
}

// `parts`: what is shared out, each as a partition of its own.
Crew crew_for(const std::vector<Partition>& parts, const std::vector<Device>& devices,
              const Link& link) {
  const auto speeds = speeds_of(devices);
  Crew crew;
  for (const Device& device : devices) {
    const double speed = speeds.at(device.id);
    const ByteTimes byte = effective_byte_times(device, speed, link);
    crew.hop_s.push_back(transfer_s(device, 0, link));  // to it, and away from it
    crew.sending_s.push_back(byte.sending_s);
    crew.arriving_s.push_back(byte.arriving_s);
    std::vector<double> part_s;
    for (const Partition& part : parts) {
      const bool may = is_allowed(part, device);
      part_s.push_back(may ? fetching_s(part, device, byte) + compute_s(part, device, speed)
                           : kMayNotHave);
    }
    crew.layer_s.push_back(std::move(part_s));
    crew.memory_bytes.push_back(device.memory_bytes);
  }
  return crew;
}

std::int64_t bytes_in(const std::vector<cnn::Value>& values) {
  std::int64_t bytes = 0;
  for (const auto& value : values) bytes += value.bytes();
  return bytes;
}

// Every stretch counts a map whole, if it is behind the maker and a reader is in it.
void take_as_sent(const partition::LayerMap& map, double part, Network& network) {
  const auto saved = static_cast<std::int64_t>(static_cast<double>(map.bytes) * (1 - part));
  std::size_t begin = maker_of(map) + 1;
  for (const int reader : map.readers) {
    const auto first = static_cast<std::size_t>(reader);
    for (; begin <= first; ++begin) {
      auto& stretches = network.stretches[begin];
      for (std::size_t i = first - begin; i < stretches.size(); ++i) {
        stretches[i].taken_bytes -= saved;
      }
    }
  }
}

}  // namespace

std::vector<Layer> shared_layers_of(const cnn::Graph& graph) {
  std::vector<Layer> layers = partition::layers_of(graph);
  Layer picture;
  picture.name = "ingest";
  layers.insert(layers.begin(), std::move(picture));
  return layers;
}

Crew crew_of(const cnn::Graph& graph, const std::vector<Layer>& layers,
             const std::vector<Device>& devices, const Link& link) {
  const std::vector<bool> ends = partition::ends_of(graph, layers);
  std::vector<Partition> parts{reading(graph)};
  for (std::size_t i = 1; i < layers.size(); ++i) parts.push_back(as_partition(layers[i], ends[i]));
  Crew crew = crew_for(parts, devices, link);
  // Whoever is in the safe zone may have to read the picture and to make the answer besides.
  const std::int64_t besides = bytes_in(graph.inputs) + bytes_in(graph.outputs);
  for (std::size_t d = 0; d < devices.size(); ++d) {
    if (devices[d].safe_zone) crew.memory_bytes[d] -= besides;
  }
  return crew;
}

Network network_of(const cnn::Graph& graph, const std::vector<Layer>& layers,
                   std::int64_t most_bytes, const MapParts& parts) {
  Network network{partition::stretches_of(graph, layers, most_bytes), {}};
  network.stretches.front().resize(1);
  network.makers.resize(layers.size());
  std::vector<std::int64_t> read_bytes(layers.size(), 0);
  for (const auto& map : partition::maps_between(graph, layers)) {
    if (parts.contains(map.name)) take_as_sent(map, parts.at(map.name), network);
    for (const int reader : map.readers) {
      const auto layer = static_cast<std::size_t>(reader);
      read_bytes[layer] += map.bytes;
      network.makers[layer].push_back(maker_of(map));
    }
  }
  for (std::size_t i = 0; i < layers.size(); ++i) {
    const bool is_sliced = network.stretches[i].empty() && layers[i].slice_axis >= 0;
    if (is_sliced) network.stretches[i].push_back({0, read_bytes[i]});
  }
  return network;
}

Network network_of(const partition::Plan& plan, const std::vector<Device>& devices) {
  Network network;
  std::map<std::string, std::size_t> maker_of;  // of a tensor
  for (const Partition& part : plan.partitions) {
    double taken_bytes = 0;
    auto& makers = network.makers.emplace_back();
    for (const auto& input : part.inputs) {
      const auto maker = maker_of.find(input.name);
      if (maker == maker_of.end()) continue;  // the user's picture
      makers.push_back(maker->second);
      const bool is_picture = maker->second == 0;
      taken_bytes += static_cast<double>(input.bytes()) *
                     (is_picture ? tuning::kDecodedImageSize : part_on_its_way(input, devices[0]));
    }
    for (const auto& output : part.outputs) maker_of[output.name] = network.stretches.size();
    network.stretches.push_back({{part.memory_bytes(), static_cast<std::int64_t>(taken_bytes)}});
  }
  return network;
}

Crew crew_of(const partition::Plan& plan, const std::vector<Device>& devices, const Link& link) {
  return crew_for(plan.partitions, devices, link);
}

}  // namespace hyps::planning

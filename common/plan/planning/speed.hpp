// How long a partition keeps a device busy (private to this folder).
#pragma once

#include "common/plan/planning/estimator.hpp"

namespace hyps::planning {

// The times of the device's link, or of its processor if that sends and receives more slowly.
ByteTimes effective_byte_times(const Device& device, double flops_per_s, const Link& link);

// How long the picture, as it was sent, is on its way to the device; 0 for who does not read it.
double fetching_s(const partition::Partition& part, const Device& device, const ByteTimes& byte);

// What the devices have observed with this network, or null.
const protocol::ObservedCosts* observations_of(const cnn::Graph& graph,
                                               const std::vector<Device>& devices);

// The time of one image, by the device's profile or at `flops_per_s`, with its corrections.
double compute_s(const partition::Partition& part, const Device& device, double flops_per_s);

// How long a device of a pipeline has to do with a partition for each image: its flops, reading its
// weights, moving its inputs and outputs.
double busy_s(const partition::Partition& part, const Device& device, double flops_per_s,
              const Link& link);
double pipeline_flops(const cnn::Cost& cost);  // the first two of these
double decoding_flops(const Device& device);   // For one of the model's images.
double bytes_moved(const partition::Partition& part);

}  // namespace hyps::planning

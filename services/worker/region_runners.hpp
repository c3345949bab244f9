// The runners of a plan with windows or crops (common/plan/partition/README.md, "Regions").
#pragma once

#include "common/plan/bundle/read.hpp"
#include "services/worker/fast/network.hpp"
#include "services/worker/runner.hpp"

namespace hyps::worker {

inline constexpr int kTopLabels = 5;

// Checks the size of the bytes, and aligns them.
Result<cnn::Tensor> tensor_of(const cnn::Value& value, const Blob& bytes);
// An error of the engine, whose inputs were checked before, is not their fault.
Error not_of_the_inputs(const Error& error);

// Runs a network on the region of the image whose number it is given.
std::unique_ptr<Runner> open_region(bundle::Bundle bundle, Network network,
                                    std::int64_t image_bytes, image::KeptImages* kept);
// Selects the windows, or joins the numbered outputs of a network. It takes those as optional
// inputs, because their number varies.
std::unique_ptr<Runner> open_step(bundle::Manifest manifest, bundle::Step step);

}  // namespace hyps::worker

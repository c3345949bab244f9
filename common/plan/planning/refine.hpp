// What a plan gets once it is known who is there, whoever made it: maps in bands, and shortcuts.
#pragma once

#include <vector>

#include "common/plan/partition/banding.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// Tiles read the picture themselves where one image is predicted to be answered sooner that way.
// The plan may need partition::add_picture() then (partition::has_shortcuts). REQUIRES: it is of
// this graph.
void refine(const cnn::Graph& graph, partition::Plan& plan, const std::vector<Device>& devices,
            partition::FootprintCache* cache = nullptr);

// Lets the first V-partition decode, if an image's file is smaller than the decoded image.
void elide_decoded_image(const cnn::Graph& graph, partition::Plan& plan,
                         const std::vector<Device>& devices);

// Turns any plan into the one that is deployed. The manager and `hyps plan` both call this.
// Without `may_decode`, the image is always decoded by a task of its own.
void finish(const cnn::Graph& graph, partition::Plan& plan, const std::vector<Device>& devices,
            bool may_decode = true);

}  // namespace hyps::planning

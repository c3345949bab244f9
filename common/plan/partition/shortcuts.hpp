// Shortcuts: maps that need not travel, because who takes them can make them of what it is given
// anyway.
#pragma once

#include <optional>

#include "common/model/cnn/graph.hpp"
#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

// Tiles that alone take the network's one input read the picture themselves, each the part that it
// needs. Ingest has no outputs then until the plan gets add_picture(). False: there are none such.
bool let_tiles_read(const cnn::Graph& graph, Plan& plan);

// The same for the first V-partition, unless the plan can be fused or ingest is pinned elsewhere.
bool let_network_decode(const cnn::Graph& graph, Plan& plan);
// Whether that has been done.
bool network_decodes(const Plan& plan);

// Report joins the tiles of an answer, where a partition did nothing else.
void let_report_join(Plan& plan);

// Of all partitions but ingest: whether it takes the picture as it was sent.
bool reads_picture(const Partition& partition);

// What its graph has in the picture's place: those rows of the network's input that the tile needs.
// nullopt: none. REQUIRES: reads_picture(partition), of a plan of this graph.
std::optional<cnn::Value> rows_read(const cnn::Graph& graph, const Partition& partition);

// Whether ingest or report need the `picture` capability: the plan needs add_picture() then.
bool has_shortcuts(const Plan& plan);

}  // namespace hyps::partition

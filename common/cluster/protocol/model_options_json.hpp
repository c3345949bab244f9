// The JSON form of ModelOptions, for records that embed it.
#pragma once

#include <nlohmann/json.hpp>

#include "common/cluster/protocol/model_options.hpp"

namespace hyps::protocol {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ModelOptions, keep_newest, half_weights, any_zone,
                                                durable, fixed_objective, copies, fp16, int8,
                                                scaled_jpeg, strategy, pins, forbidden, tiers,
                                                windows, then, max_crops, short_results,
                                                all_replicas)

}  // namespace hyps::protocol

// What several tests ask for a plan.
#pragma once

#include <string>

#include "common/plan/partition/partition.hpp"

namespace hyps::partition::testing {

inline Request bytes_request(std::int64_t bytes) {
  Request request;
  request.model_name = "m";
  request.threshold = {Threshold::Unit::bytes, bytes};
  return request;
}

// Why there is no plan; empty: there is one.
inline std::string error_of(const cnn::Graph& graph, const Request& request) {
  const auto plan = make_plan(graph, request);
  return plan.ok() ? "" : plan.error().message;
}

}  // namespace hyps::partition::testing

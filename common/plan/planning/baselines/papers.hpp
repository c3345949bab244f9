// The papers' strategies. The product's planner does not depend on them.
#pragma once

#include "common/plan/planning/search/order.hpp"

namespace hyps::planning {

// HyPS (Kaboubi et al. 2022), Algorithm 1.
Result<partition::Plan> plan_hyps(const Order& order);

// DeepThings (Zhao et al. 2018) and its baselines.
Result<partition::Plan> plan_ftp_wst_s(const Order& order);
Result<partition::Plan> plan_ftp_steal_reuse(const Order& order);
Result<partition::Plan> plan_ftp_steal(const Order& order);
Result<partition::Plan> plan_ftp_share(const Order& order);
Result<partition::Plan> plan_modnn(const Order& order);

// End-edge partitioning (Wang 2020) and its baselines.
Result<partition::Plan> plan_end_edge(const Order& order);
Result<partition::Plan> plan_device(const Order& order);
Result<partition::Plan> plan_edge(const Order& order);
Result<partition::Plan> plan_neurosurgeon(const Order& order);
Result<partition::Plan> plan_dads(const Order& order);

}  // namespace hyps::planning

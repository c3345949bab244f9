#include <algorithm>

#include "common/plan/planning/baselines/papers.hpp"
#include "common/plan/planning/search/tiled.hpp"

namespace hyps::planning {

using partition::Plan;

namespace {

Result<Plan> plan_tiles(const Order& order, TileSearch::Groups groups, bool is_fixed) {
  return within_budgets(order, [&](const Order& within) -> Result<Plan> {
    HYPS_TRY(Plan plan, cut_into(within, 1));
    plan = with_tiles(within, std::move(plan), {groups, is_fixed, /*is_required=*/true});
    if (std::ranges::count(plan.partitions, partition::Kind::tile, &partition::Partition::kind) > 0)
      return plan;
    return invalid("none of its layers can be computed in tiles by two workers or more");
  });
}

}  // namespace

Result<Plan> plan_ftp_wst_s(const Order& order) {
  if (order.graph.adapts)
    return invalid(
        "ftp-wst-s needs an input of one shape; set 'resize: letterbox' in the YAML file");
  return plan_tiles(order, TileSearch::Groups::reusing, /*is_fixed=*/false);
}

Result<Plan> plan_ftp_steal_reuse(const Order& order) {
  return plan_tiles(order, TileSearch::Groups::several, /*is_fixed=*/false);
}

Result<Plan> plan_ftp_steal(const Order& order) {
  return plan_tiles(order, TileSearch::Groups::one, /*is_fixed=*/false);
}

Result<Plan> plan_ftp_share(const Order& order) {
  return plan_tiles(order, TileSearch::Groups::one, /*is_fixed=*/true);
}

Result<Plan> plan_modnn(const Order& order) {
  return plan_tiles(order, TileSearch::Groups::per_layer, /*is_fixed=*/true);
}

}  // namespace hyps::planning

#include "services/hub/verification/witnesses.hpp"

#include <algorithm>
#include <cmath>

#include "common/cluster/protocol/isa.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

// --forbid keeps some feature maps from this worker, so it gets only those of its own partitions.
bool is_restricted(const protocol::ModelSpec& spec, const WorkerId& id) {
  const auto wishes = planning::parse_wishes({}, spec.forbid, {});
  return !wishes || std::ranges::any_of(wishes->forbidden,
                                        [&](const auto& link) { return link.second == id; });
}

std::uint64_t assigned_bytes(const Worker& worker) {
  std::uint64_t bytes = 0;
  if (!worker.assigned) return bytes;
  for (const protocol::AssignedPartition& part : worker.assigned->partitions)
    bytes += part.memory_bytes;
  return bytes;
}

}  // namespace

bool is_reproducible(const Worker& worker) {
  return abilities_of(worker).is_exact && worker.info.isa != protocol::kClusterIsa;
}

bool Witnesses::is_eligible(const Request& request, const WorkerId& id) const {
  const partition::Partition& part = request.plan.plan.partitions[request.index];
  const protocol::ModelRecord* model = s_.models.find(request.plan.model);
  if (id == request.checked.info.id || id == request.except || model == nullptr ||
      objection_to_partition(s_, request.plan, part, id, As::alone) != Objection::none)
    return false;
  const Worker& worker = s_.workers.at(id);
  const auto is_avoided = [&](const auto& entry) { return entry.first.first == id; };
  return is_reproducible(worker) && !worker.draining &&
         std::ranges::none_of(s_.health.avoided(), is_avoided) &&
         (!request.needs_equal_fingerprint ||
          worker.info.arithmetic == request.checked.info.arithmetic) &&
         (route_to(request.plan, part.name, id) != nullptr || !is_restricted(model->spec, id));
}

WorkerId Witnesses::choose(const Request& request) const {
  const PlanState& plan = request.plan;
  const PartitionName& name = plan.plan.partitions[request.index].name;
  const auto compute_ms = [&](const Worker& worker) {
    return plan.costs.compute_ms(request.index, worker.device, s_.now.steady);
  };
  const auto rank = [&](const WorkerId& id) {
    const Worker& worker = s_.workers.at(id);
    const Milliseconds* failed_at = lookup(failed_at_, std::tuple(id, plan.id, request.index));
    const Milliseconds* booked_until = lookup(booked_until_, id);
    const bool is_unlike = worker.info.arithmetic != request.checked.info.arithmetic;
    const bool is_slow = compute_ms(worker) > 2 * compute_ms(request.checked);
    const bool has_route = route_to(plan, name, id) != nullptr;
    const bool is_held = s_.checks.is_held(id, {plan.id, protocol::main_stage_of(name)});
    // A third vote is rare, so it is worth a download if that makes it exact.
    const bool is_third = !request.except.empty();
    return std::tuple(failed_at == nullptr ? Milliseconds::min() : *failed_at,
                      !worker.info.safe_zone, is_third && is_unlike, !has_route,
                      !has_route && !is_held, is_slow, is_unlike,
                      has_route || is_held ? 0 : assigned_bytes(worker),
                      booked_until == nullptr ? Milliseconds::min() : *booked_until);
  };
  WorkerId best;
  for (const auto& [id, worker] : s_.workers) {
    if (is_eligible(request, id) && (best.empty() || rank(id) < rank(best))) best = id;
  }
  return best;
}

Milliseconds Witnesses::book(const WorkerId& id, double cost_ms) {
  Milliseconds& until = booked_until_.try_emplace(id, s_.now.steady).first->second;
  const Milliseconds begin = std::max(until, s_.now.steady);
  until = begin + Milliseconds(std::llround(cost_ms / tuning::kCheckShare));
  return begin;
}

void Witnesses::note_failure(const WorkerId& id, const PlanId& plan, std::size_t index) {
  failed_at_[{id, plan, index}] = s_.now.steady;
}

void Witnesses::forget_what_is_gone() {
  std::erase_if(booked_until_, [&](const auto& one) { return !s_.workers.contains(one.first); });
  std::erase_if(failed_at_, [&](const auto& one) {
    const auto& [worker, plan, index] = one.first;
    return !s_.workers.contains(worker) || !s_.plans.contains(plan);
  });
}

}  // namespace hyps::hub

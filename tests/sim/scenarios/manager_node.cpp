#include "tests/sim/scenarios/manager_node.hpp"

#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/plan/planning/estimator.hpp"
#include "services/manager/plan_choice.hpp"
#include "tests/sim/cluster/describe.hpp"

namespace hyps::sim {
namespace {

constexpr Milliseconds kPlanningTime{3000};
const bus::Peer kManager{bus::Role::manager, "manager"};

std::string summary_of(const planning::Device& device) {
  return fmt::format("sees {}: {:.1f} GFLOP/s, {:.1f} MB/s in, {:.1f} MB/s out", device.id.text,
                     planning::gflops_of(device), device.arriving_rate / 1e6,
                     device.sending_rate / 1e6);
}

std::string summary_of(const partition::Plan& plan) {
  std::string text = fmt::format("plans {} for {}:", plan.model, to_string(plan.objective));
  for (const partition::Partition& part : plan.partitions) text += " " + part.name.text;
  return text;
}

}  // namespace

ManagerNode::ManagerNode(Site& site)
    : Process(site.world, site.network, kManager.id, Milliseconds(100)), site_(site) {}

void ManagerNode::on_start() {
  const auto on_message = [this](const bus::Message& packet) {
    bus::unpack(packet.payload, [this](const Result<protocol::Message>& message) {
      step(manager::Received{message.value()});
    });
  };
  const auto on_connected = [this] {
    (void)bus_->publish(status_message("manager", name(), bus::kOnline));
    step(manager::Connected{});
  };
  bus_ = make_bus({bus::inbox(kManager)}, {}, {on_message, on_connected, [] {}});
  bus_->start();
}

void ManagerNode::step(const manager::Event& event) {
  for (const manager::Effect& effect : core_.step(event, now())) {
    if (const auto* publish = std::get_if<manager::Publish>(&effect)) {
      (void)bus_->publish({bus::outbox(kManager), protocol::encode(publish->message)});
    } else if (const auto* order = std::get_if<manager::PrepareModel>(&effect)) {
      later(kPlanningTime, [this, order = *order] { prepare(order); });
    } else if (const auto* line = std::get_if<manager::Log>(&effect)) {
      say([&] { return describe(line->event, line->fields); });
    }
  }
}

void ManagerNode::prepare(const manager::PrepareModel& order) {
  const bool replaces = !order.running.plan_json.empty();
  for (const planning::Device& device : order.devices) say([&] { return summary_of(device); });
  site_.evaluations += replaces ? 1 : 0;
  const auto chosen = manager::choose_plan(*site_.graphs.at(order.model), /*has_picture=*/false,
                                           {.model = order.model,
                                            .files = {},
                                            .bundles = {},
                                            .wanted_plan_json = order.wanted_plan_json,
                                            .wanted_objective = order.wanted_objective,
                                            .devices = order.devices,
                                            .running = order.running,
                                            .spec = order.spec,
                                            .deployment = order.deployment,
                                            .expects_stream = order.expects_stream});
  if (const auto* failure = std::get_if<manager::BuildFailure>(&chosen))
    return step(manager::PrepareFailed{order.work, failure->cause, failure->message});
  const auto& plan = std::get<partition::Plan>(chosen);
  say([&] { return summary_of(plan); });
  site_.replans += replaces ? 1 : 0;
  site_.plans[plan.id()] = plan;
  manager::Prepared prepared{order.work, partition::to_json(plan), {}};
  for (const partition::Partition& part : plan.partitions)
    prepared.bundles.push_back({part.name, {placeholder(std::to_string(part.cost.weight_bytes))}});
  const cnn::Cost cost = cnn::cost_of(*site_.graphs.at(order.model));
  upload(static_cast<double>(cost.weight_bytes), prepared);
}

// The weights share the hub's card with the jobs.
void ManagerNode::upload(double bytes, const manager::Prepared& prepared) {
  constexpr double kPartBytes = 4e6;
  if (bytes <= 0) return step(prepared);
  later(site_.hardware.write(std::min(bytes, kPartBytes), world_.clock.now()),
        [=, this] { upload(bytes - kPartBytes, prepared); });
}

}  // namespace hyps::sim

#include "tests/bench/scale/tree.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <stdexcept>

#include "common/base/json.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/protocol/isa.hpp"

namespace hyps::bench {

namespace {

const std::string kClient = "manager/group";
const std::string kUser = "user";
const std::string kAnswers = "answers/" + kClient;
const ModelName kNetwork("net");
constexpr Milliseconds kGroupTick{100};
constexpr Milliseconds kPatience{120'000};
constexpr std::size_t kMostArriving = 1U << 20U;
constexpr double kGflops = 10;

worker::CoreConfig worker_config(const std::string& id, std::uint64_t memory_bytes) {
  worker::CoreConfig config;
  config.info = {.id = WorkerId(id),
                 .incarnation = 1 + std::hash<std::string>{}(id),
                 .memory_bytes = memory_bytes,
                 .cores = 4,
                 .safe_zone = true,
                 .isa = "neon",
                 .arithmetic = "neon 1"};
  config.pace = {kGflops, 4, id, 4};
  return config;
}

}  // namespace

// ---- a cluster that is a worker -----------------------------------------------------------------

class Group::Face final : public Member {
 public:
  Face(Site& above, const worker::CoreConfig& config, Group& group)
      : Member(above, config), group_(group) {}

 private:
  // Pictures are read and answers told here; all else is computed below.
  void work(const worker::Work& work) override {
    const bool is_here = std::visit(
        [this](const auto& item) {
          if constexpr (requires { item.serial; }) {
            return !partition::has_layers(partition_of(item.serial).kind);
          }
          return true;
        },
        work);
    if (is_here) return Member::work(work);
    if (const auto* load = std::get_if<worker::Load>(&work)) {
      group_.load(*load, partition_of(load->serial));
    } else if (const auto* compute = std::get_if<worker::Compute>(&work)) {
      group_.step(*compute);
    } else if (const auto* unload = std::get_if<worker::Unload>(&work)) {
      group_.step(*unload);
    }
  }
  Group& group_;
};

struct GroupHears {
  Group& group;
  void operator()(bus::FromPeer& e) const { group.step(group::Received{std::move(e.message)}); }
  void operator()(bus::TensorArrived& e) const {
    group.step(group::OutputArrived{e.arrival.task.job, e.arrival.tensor, e.arrival.data});
  }
  template <typename Other>
  void operator()(Other& /*nothing for clients*/) const {}
};

struct GroupActs {
  Group& group;
  void operator()(const group::Publish& e) const { group.below_.say(kClient, e.message); }
  void operator()(const group::Submit& e) const { group.submit(e); }
  void operator()(const group::Upload& e) const {
    const auto file = group.below_.upload(kClient, e.model.text);
    group.step(group::Uploaded{e.model, {file}});
  }
  void operator()(const group::Tell& e) const {
    if (group.face_ != nullptr && !group.above_.stopped()) group.face_->tell(e.event);
  }
  void operator()(const group::Log& /*e*/) const {}
};

Group::Group(Site& above, Site& below, std::string id)
    : above_(above),
      below_(below),
      id_(std::move(id)),
      core_({"cluster " + id_, {}}),
      inbox_(bus::inbox({bus::Role::client, kClient}), {kMostArriving, kMostArriving},
             [this](bus::News news) { std::visit(GroupHears{*this}, news); }) {
  below_.listen(bus::inbox({bus::Role::client, kClient}), [this](bus::Message message) {
    inbox_.take(std::move(message), below_.now().steady);
  });
  below_.listen(kAnswers, [this](bus::Message message) {
    step(group::Answered{std::move(message.payload)});
  });
  step(group::Connected{});
  tick();
}

void Group::tick() {
  if (below_.stopped()) return;
  step(group::Tick{});
  const auto& capacity = core_.capacity();
  if (capacity && face_ == nullptr) {
    worker::CoreConfig config = worker_config(id_, capacity->memory_bytes);
    config.info.isa = protocol::kClusterIsa;
    config.info.arithmetic = "cluster " + id_;
    auto face = std::make_unique<Face>(above_, config, *this);
    face_ = face.get();
    above_.add(std::move(face));
  }
  below_.clock().after(kGroupTick, [this] { tick(); });
}

void Group::leave() {
  face_ = nullptr;
  above_.lose(id_);
}

void Group::step(const group::Event& event) {
  for (const group::Effect& effect : core_.step(event, below_.now())) {
    std::visit(GroupActs{*this}, effect);
  }
}

void Group::load(const worker::Load& load, const partition::Partition& partition) {
  const std::string& first = partition.inputs.front().name;
  const std::string& last = partition.outputs.front().name;
  const ModelName model("part-" + digest_of(first + " " + last).hex());
  below_.expect(model, {first, last});
  step(group::Load{load.serial,
                   model,
                   {load.partition.kind, partition.name.text, partition.inputs, partition.outputs,
                    partition.memory_bytes()}});
}

void Group::submit(const group::Submit& submit) {
  protocol::Submit said{submit.job, submit.model, {}, "all", kAnswers, submit.input};
  bus::StreamWriter writer(next_stream_++, {submit.job, {}, {}}, 0, "",
                           protocol::encode(std::move(said)));
  below_.say(kClient, *writer.next(bus::kMaxParcelBytes));
}

// ---- the tree -----------------------------------------------------------------------------------

Tree::Tree(const Shape& shape) : shape_(shape) {
  make(0);
  top().listen(bus::output_topic(kNetwork), [this](const bus::Message& message) {
    const auto answer = parse_json(message.payload.text());
    if (answer.value("state", "") == "done") answered_ = answer.value("job", "");
  });
}

Site& Tree::make(int level) {
  const int pieces = shape_.pieces.at(static_cast<std::size_t>(level));
  const char mark = static_cast<char>('b' + level);
  sites_.push_back(std::make_unique<Site>(clock_, shape_.width, pieces, mark));
  Site& site = *sites_.back();
  for (std::size_t i = 0; i < shape_.width; ++i) {
    const std::string id = fmt::format("{}{:05}", mark, i);
    if (level + 1 == shape_.levels) {
      site.add(std::make_unique<Member>(site, worker_config(id, 1U << 30U)));
    } else {
      groups_.push_back(std::make_unique<Group>(site, make(level + 1), id));
    }
  }
  return site;
}

void Tree::run(Milliseconds time) {
  const Milliseconds end = clock_.now() + time;
  bool is_over = false;
  clock_.at(end, [&] { is_over = true; });
  while (!is_over) clock_.run_next();
}

void Tree::deploy() {
  // All clusters below are there.
  run(Milliseconds(5000) * shape_.levels);
  top().expect(kNetwork, {"a00", "a99"});
  const protocol::FileRef file = top().upload(kUser, "the network");
  top().say(kUser, protocol::Deploy{1, kNetwork, {file}, {}});
  (void)ask();
}

Milliseconds Tree::ask() {
  const std::string job = fmt::format("job{}", ++jobs_);
  const Milliseconds begin = clock_.now();
  top().send_to_hub({.topic = bus::input_topic(kNetwork),
                     .payload = Blob::copy_of(job),
                     .properties = {{"job-id", job}}});
  while (answered_ != job) {
    clock_.run_next();
    if (clock_.now() - begin > kPatience) throw std::runtime_error(job + " is not answered");
  }
  return clock_.now() - begin;
}

std::size_t Tree::workers() const {
  std::size_t all = 1;
  for (int i = 0; i < shape_.levels; ++i) all *= shape_.width;
  return all;
}

Group* Tree::group_of(const Site& above, const std::string& id) const {
  const auto found = std::find_if(groups_.begin(), groups_.end(), [&](const auto& group) {
    return group->id() == id && &group->above() == &above;
  });
  return found == groups_.end() ? nullptr : found->get();
}

void Tree::lose_worker() {
  Site* site = &top();
  while (Group* group = group_of(*site, site->first_worker())) site = &group->below();
  site->lose(site->first_worker());
}

void Tree::lose_cluster() {
  const std::string id = top().first_worker();
  Group* group = group_of(top(), id);
  group->leave();
  stop(group->below());
}

void Tree::stop(Site& site) {
  site.stop();
  for (const auto& group : groups_) {
    if (&group->above() == &site) stop(group->below());
  }
}

}  // namespace hyps::bench

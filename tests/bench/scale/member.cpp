#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "tests/bench/scale/site.hpp"
#include "tests/unit/hub/fake_worker.hpp"

namespace hyps::bench {

namespace {

struct HearAsWorker {
  Member& member;
  void operator()(bus::FromPeer& e) const { member.tell(worker::Received{std::move(e.message)}); }
  void operator()(bus::TensorComing& e) const { member.tell(std::move(e)); }
  void operator()(bus::TensorArrived& e) const { member.tell(std::move(e)); }
  void operator()(bus::TensorLost& e) const { member.tell(std::move(e)); }
  template <typename Other>
  void operator()(Other& /*nothing for workers*/) const {}
};

}  // namespace

struct MemberActs {
  Member& m;
  void operator()(const worker::Publish& e) const { m.say(e.message); }
  void operator()(const worker::Pulse& e) const {
    m.site_.beat(bus::beat_topic(WorkerId(m.id_)), protocol::encode(e.heartbeat));
  }
  void operator()(const worker::SendTensor& e) const { m.send(e); }
  void operator()(const worker::Drop& e) const { m.inbox_.drop(bus::kHub, e.stream); }
  void operator()(const worker::Fetch& e) const {
    m.events_.emplace_back(worker::Fetched{e.serial});
  }
  void operator()(const worker::Load& e) const {
    m.loaded_[e.serial] = &m.site_.find(e.partition);
    m.work(e);
  }
  void operator()(const worker::Unload& e) const { m.work(e); }
  void operator()(const worker::Compute& e) const { m.work(e); }
  void operator()(const worker::Wait& e) const { m.events_.emplace_back(worker::Waited{e.wait}); }
  template <typename Other>
  void operator()(const Other& /*nothing to do here*/) const {}
};

struct MemberWorks {
  Member& m;
  void operator()(const worker::Load& e) const {
    m.events_.emplace_back(worker::Loaded{e.serial, e.partition.memory_bytes, 1});
  }
  void operator()(const worker::Compute& e) const {
    for (const auto& item : e.items) {
      std::map<std::string, Blob> inputs;
      for (const auto& input : item.inputs) inputs[input.name] = input.data;
      worker::Computed done{item.task, {}, 1};
      for (auto& [name, data] : hub::compute(m.partition_of(e.serial), inputs)) {
        done.outputs.push_back({{name, data.size(), digest_of(data.bytes())}, data});
      }
      m.events_.emplace_back(std::move(done));
    }
  }
  template <typename Other>
  void operator()(const Other& /*nothing to do here*/) const {}
};

Member::Member(Site& site, const worker::CoreConfig& config)
    : site_(site),
      id_(config.info.id.text),
      core_(config),
      inbox_(bus::inbox({bus::Role::worker, id_}), worker::Core::arriving(config),
             [this](bus::News news) { std::visit(HearAsWorker{*this}, news); }) {
  site_.listen(bus::inbox({bus::Role::worker, id_}), [this](bus::Message message) {
    inbox_.take(std::move(message), site_.now().steady);
  });
}

void Member::tell(const worker::Event& event) {
  events_.push_back(event);
  if (events_.size() > 1) return;  // within a step
  while (!events_.empty()) {
    const worker::Event next = events_.front();
    for (const worker::Effect& effect : core_.step(next, site_.now())) {
      std::visit(MemberActs{*this}, effect);
    }
    events_.pop_front();
  }
  leave();
}

void Member::work(const worker::Work& work) { std::visit(MemberWorks{*this}, work); }

void Member::say(const protocol::Message& message) {
  only_beats_ = only_beats_ && std::holds_alternative<protocol::Heartbeat>(message);
  frames_.push_back(protocol::encode(message));
}

void Member::send(const worker::SendTensor& tensor) {
  bus::StreamWriter writer(tensor.stream, tensor.task, tensor.epoch, tensor.tensor, tensor.data);
  say(*writer.next(bus::kSmallTensorBytes));
  events_.emplace_back(worker::Sent{tensor.stream});
}

void Member::leave() {
  for (Blob& packet : bus::pack(std::exchange(frames_, {}))) {
    site_.send_to_hub(
        {.topic = bus::outbox({bus::Role::worker, id_}), .payload = std::move(packet)},
        only_beats_);
  }
  only_beats_ = true;
}

}  // namespace hyps::bench

#include "services/group/cluster.hpp"

#include <algorithm>
#include <utility>

#include "common/base/file.hpp"
#include "common/cluster/messaging/stream.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/protocol/large_models.hpp"
#include "common/cluster/protocol/model_spec.hpp"
#include "common/cluster/runtime/process.hpp"

namespace hyps::group {

namespace {

constexpr std::size_t kMostArriving = 512U << 20U;  // of outputs

const protocol::FileRef* find_file(const std::vector<protocol::FileRef>& files,
                                   const std::string& name) {
  const auto found =
      std::find_if(files.begin(), files.end(), [&](const auto& file) { return file.name == name; });
  return found == files.end() ? nullptr : &*found;
}

// What a model is made of; a bundle has more.
std::vector<protocol::FileRef> files_of_model(const std::vector<protocol::FileRef>& bundle) {
  std::vector<protocol::FileRef> files;
  if (const auto* file = find_file(bundle, "model.onnx")) files.push_back(*file);
  for (const protocol::FileRef& file : bundle) {
    if (protocol::is_weights_file(file.name)) files.push_back(file);
  }
  return files;
}

std::string spec_of_part(bool any_zone) { return protocol::encode_spec({.any_zone = any_zone}); }

ModelName name_of(const std::vector<protocol::FileRef>& files, bool any_zone) {
  std::string text = any_zone ? "any-zone" : "";
  for (const protocol::FileRef& file : files) text += file.digest.hex();
  return ModelName("part-" + digest_of(text).hex());
}

}  // namespace

Cluster::Cluster(CoreConfig core, std::string client, std::unique_ptr<bus::Bus> bus)
    : answers_("answers/" + client),
      any_zone_(core.any_zone),
      core_(std::move(core)),
      link_({bus::Role::client, std::move(client)}, std::move(bus), {kMostArriving, kMostArriving}),
      // Numbers of a former life may still be on their way.
      next_stream_(static_cast<std::uint64_t>(runtime::now().unix_ms) << 20U) {}

void Cluster::run(const std::atomic<bool>& stopped) {
  link_.subscribe(answers_);
  link_.run(handlers(), stopped);
}

std::optional<Capacity> Cluster::capacity() const {
  const std::lock_guard lock(mutex_);
  return capacity_;
}

// ---- the worker's core ------------------------------------------------------------------------

void Cluster::serve(std::filesystem::path files, std::function<void(worker::Event)> tell) {
  const std::lock_guard lock(mutex_);
  files_ = std::move(files);
  tell_ = std::move(tell);
}

void Cluster::leave() {
  {
    const std::lock_guard lock(mutex_);
    tell_ = nullptr;
  }
  link_.post([this] { step(Left{}); });
}

void Cluster::add(const worker::Work& work) {
  link_.post([this, work] {
    if (const auto* wanted = std::get_if<worker::Load>(&work)) load(*wanted);
    if (const auto* compute = std::get_if<worker::Compute>(&work)) step(*compute);
    if (const auto* unload = std::get_if<worker::Unload>(&work)) step(*unload);
  });
}

void Cluster::load(const worker::Load& load) {
  Bundle bundle{{}, files_of_model(load.partition.files)};
  {
    const std::lock_guard lock(mutex_);
    bundle.folder = files_;
  }
  const auto* file = find_file(load.partition.files, "manifest.json");
  if (file == nullptr || bundle.files.empty()) {
    return perform(Tell{worker::LoadFailed{load.serial, "its bundle has no model"}});
  }
  auto manifest = bundle::read_manifest(bundle.folder / file->digest.hex());
  if (!manifest) {
    return perform(Tell{worker::LoadFailed{load.serial, manifest.error().message}});
  }
  const ModelName name = name_of(bundle.files, any_zone_);
  bundles_[name] = std::move(bundle);
  step(Load{load.serial, name, std::move(*manifest)});
}

// ---- in ---------------------------------------------------------------------------------------

bus::HubLink::Handlers Cluster::handlers() {
  bus::HubLink::Handlers handlers;
  handlers.message = [this](Result<protocol::Message> message) { handle(std::move(message)); };
  handlers.tensor = [this](const bus::TensorNews& news) { on_tensor(news); };
  handlers.foreign = [this](bus::ForeignMessage message) {
    step(Answered{std::move(message.payload)});
  };
  handlers.connected = [this] { step(Connected{}); };
  handlers.disconnected = [] {};
  handlers.hub_online = [this] { step(Connected{}); };
  handlers.tick = [this] { tick(); };
  return handlers;
}

void Cluster::handle(Result<protocol::Message> message) {
  if (!message) {
    return runtime::log_warn("frame.malformed", {{"reason", message.error().message}});
  }
  const Milliseconds now = runtime::now().steady;
  if (const auto* stored = std::get_if<protocol::PartStored>(&*message)) {
    for (auto& [name, sending] : sending_)
      link_.publish_all(sending.uploader.on_stored(*stored, now));
    return end_uploads();
  }
  const auto* refused = std::get_if<protocol::Refused>(&*message);
  if (refused == nullptr || refused->request != 0) return step(Received{std::move(*message)});
  for (auto at = sending_.begin(); at != sending_.end(); ++at) {
    if (const auto error = at->second.uploader.on_refused(*refused)) {
      const ModelName name = at->first;
      sending_.erase(at);
      return step(NotUploaded{name, error->message});
    }
  }
}

void Cluster::on_tensor(const bus::TensorNews& news) {
  if (const auto* arrived = std::get_if<bus::TensorArrived>(&news)) {
    const bus::Arrival& arrival = arrived->arrival;
    step(OutputArrived{arrival.task.job, arrival.tensor, arrival.data});
  } else if (const auto* lost = std::get_if<bus::TensorLost>(&news)) {
    step(OutputLost{lost->tensor.task.job, lost->tensor.tensor});
  }
}

void Cluster::tick() {
  for (auto& [name, sending] : sending_) {
    link_.publish_all(sending.uploader.on_tick(runtime::now().steady));
  }
  end_uploads();
  step(Tick{});
  const std::lock_guard lock(mutex_);
  capacity_ = core_.capacity();
}

void Cluster::step(const Event& event) {
  const Effects effects = core_.step(event, runtime::now());
  for (const Effect& effect : effects) {
    std::visit([this](const auto& e) { perform(e); }, effect);
  }
}

// ---- out --------------------------------------------------------------------------------------

void Cluster::perform(const Tell& effect) {
  const std::lock_guard lock(mutex_);
  if (tell_) tell_(effect.event);
}

// As one frame in chunks, as pictures of users (common/cluster/protocol/FORMAT.md).
void Cluster::perform(const Submit& effect) {
  protocol::Submit submit{effect.job, effect.model, {}, "all", answers_, effect.input};
  const protocol::TaskKey task{effect.job, {}, {}};
  auto writer = std::make_shared<bus::StreamWriter>(next_stream_++, task, 0, "",
                                                    protocol::encode(std::move(submit)));
  // What is not sent now, for the connection is gone, is sent when it is back.
  (void)link_.send([writer](std::size_t bytes) -> std::optional<Blob> {
    auto chunk = writer->next(bytes);
    if (!chunk) return std::nullopt;
    return protocol::encode(std::move(*chunk));
  });
}

void Cluster::perform(const Upload& effect) {
  const Bundle& bundle = bundles_[effect.model];
  Sending& sending = sending_[effect.model];
  for (const protocol::FileRef& wanted : bundle.files) {
    const auto path = bundle.folder / wanted.digest.hex();
    const auto file = sending.uploader.add(path, wanted.name);
    if (file && file->digest == wanted.digest) {
      sending.files.push_back(*file);
      continue;
    }
    std::error_code ignored;  // it is fetched again with the next try
    std::filesystem::remove(path, ignored);
    sending_.erase(effect.model);
    return step(NotUploaded{effect.model,
                            file ? wanted.name + " is damaged on the disk" : file.error().message});
  }
  const auto path = bundle.folder / protocol::kSpecFile;
  const Status written = write_file(path, spec_of_part(any_zone_));
  const auto file = written ? sending.uploader.add(path, protocol::kSpecFile) : written.error();
  if (!file) {
    sending_.erase(effect.model);
    return step(NotUploaded{effect.model, file.error().message});
  }
  sending.files.push_back(*file);
  link_.publish_all(sending.uploader.on_tick(runtime::now().steady));
}

void Cluster::end_uploads() {
  std::vector<Uploaded> ended;
  for (auto& [name, sending] : sending_) {
    if (sending.uploader.idle())
      ended.push_back({name, std::move(sending.files), spec_of_part(any_zone_)});
  }
  for (const Uploaded& upload : ended) {
    sending_.erase(upload.model);
    step(upload);
  }
}

}  // namespace hyps::group

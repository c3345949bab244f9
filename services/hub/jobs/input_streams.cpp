#include "services/hub/jobs/input_streams.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>

#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

std::string refusal_key(std::int64_t stream, std::int64_t serial) {
  return fmt::format("{}{}/{}", kInputStreams, stream, serial);
}

}  // namespace

void InputStreams::restore(const std::map<std::string, std::string>& records) {
  for (const auto& [id, text] : records) {
    Stream& stream = streams_[std::strtoll(id.c_str(), nullptr, 10)];
    if (const std::size_t slash = id.find('/'); slash != std::string::npos) {
      const std::size_t space = text.find(' ');
      stream.refusals[std::strtoll(id.c_str() + slash + 1, nullptr, 10)] = {
          nlohmann::json(text.substr(0, space)).get<FailureCode>(), text.substr(space + 1)};
      continue;
    }
    std::istringstream(text) >> stream.synced >> stream.use;
    stream.seen = stream.synced;
    last_use_ = std::max(last_use_, stream.use);
  }
}

void InputStreams::on_input(const QueuedInput& event) {
  // This callback precedes the job's own, so the serial is written before the job can be parked.
  io_.sync([this, id = event.stream, serial = event.serial](const Status&) { save(id, serial); });
  Stream& stream = streams_[event.stream];
  stream.use = ++last_use_;
  if (event.serial <= stream.seen) return;
  stream.seen = event.serial;
  const std::uint64_t mixed = Random(static_cast<std::uint64_t>(event.stream)).next();
  const JobId id(
      fmt::format("{:016x}", Random(mixed + static_cast<std::uint64_t>(event.serial)).next()));
  if (s_.find_summary(id) != nullptr) return;  // The hub died before it had written the serial.
  Receipt receipt{
      id, {}, std::bind_front(&InputStreams::write_refusal, this, event.stream, event.serial)};
  if (const Failure* earlier = lookup(stream.refusals, event.serial)) receipt.refusal = *earlier;
  if (event.input) return intake_.on_user_input(*event.input, receipt);
  ++tally_.refused[FailureCode::storage_failed];
  notices_.push_back({.kind = Notice::Kind::refused,
                      .job = {},
                      .what = "an image that waited at the broker cannot be read with this hub's "
                              "store_key_file",
                      .code = FailureCode::storage_failed});
}

// Otherwise, the next hub might accept an image whose refusal is already published.
void InputStreams::write_refusal(std::int64_t id, std::int64_t serial, const Failure& why) {
  streams_[id].refusals[serial] = why;
  io_.put(refusal_key(id, serial),
          Blob::of(fmt::format("{} {}", enum_name(why.code), why.message)));
}

void InputStreams::save(std::int64_t id, std::int64_t serial) {
  constexpr std::size_t kMaxStreams = 256;  // Each start of a broker begins one.
  Stream& stream = streams_[id];
  if (serial <= stream.synced) return;
  stream.synced = serial;
  store::Batch batch;
  batch.puts.emplace_back(kInputStreams + std::to_string(id),
                          Blob::of(fmt::format("{} {}", serial, stream.use)));
  for (auto& refusals = stream.refusals; !refusals.empty() && refusals.begin()->first <= serial;)
    batch.deletes.push_back(refusal_key(id, refusals.extract(refusals.begin()).key()));
  if (streams_.size() > kMaxStreams) {
    const auto oldest =
        std::ranges::min_element(streams_, {}, [](const auto& one) { return one.second.use; });
    batch.deletes.push_back(kInputStreams + std::to_string(oldest->first));
    batch.delete_prefixes.push_back(fmt::format("{}{}/", kInputStreams, oldest->first));
    streams_.erase(oldest);
  }
  io_.persist(std::move(batch));
}

}  // namespace hyps::hub

#include "services/hub/storage/records.hpp"

#include <fmt/format.h>

#include <charconv>
#include <nlohmann/json.hpp>
#include <sstream>
#include <stdexcept>
#include <utility>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/cluster/protocol/model_spec.hpp"

// What is kept as JSON, by name: a field that is not there has its default, and one that is not
// known is left alone.
namespace hyps {

template <typename Tag>
void to_json(nlohmann::json& out, const Id<Tag>& id) {
  out = id.text;
}
template <typename Tag>
void from_json(const nlohmann::json& in, Id<Tag>& id) {
  in.get_to(id.text);
}
inline void to_json(nlohmann::json& out, const Digest& digest) { out = digest.hex(); }
inline void from_json(const nlohmann::json& in, Digest& digest) {
  digest = Digest::from_hex(in.get<std::string>()).value();
}

namespace protocol {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(FileRef, name, bytes, digest)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Route, partition, worker, epoch)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(BundleRef, partition, files)
inline void to_json(nlohmann::json& out, const ModelSpec& spec) {
  out = parse_json(encode_spec(spec));
}
inline void from_json(const nlohmann::json& in, ModelSpec& spec) {
  auto decoded = decode_spec(dump(in));
  if (!decoded) throw std::invalid_argument(decoded.error().message);
  spec = std::move(*decoded);
}
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(EarlierVersion, revision, deployed_unix_ms, origin,
                                                spec, files)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ModelRecord, name, files, spec, state, problem,
                                                plan, plan_json, bundles, routes, waits_for, origin,
                                                former_revision, deployed_unix_ms, earlier,
                                                plan_revision)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(WorkerInfo, id, incarnation, memory_bytes, cores,
                                                safe_zone, isa, arithmetic, max_batch, capabilities)
// How busy a worker was says nothing after a restart.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Condition, sending_rate, arriving_rate,
                                                round_trip_s)
}  // namespace protocol

namespace voting {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Reputation, agreements, lies, in_a_row, quarantined,
                                                quarantines, doubted_from_unix_ms,
                                                doubted_until_unix_ms)
}  // namespace voting

}  // namespace hyps

namespace hyps::hub {

namespace {

Error damaged(const char* what, const std::string& why = "") {
  return {ErrorKind::corrupt, fmt::format("the record of a {} is damaged{}", what, why)};
}

template <typename T>
Result<T> decode_json(const Blob& record, const char* what) {
  try {
    return parse_json(record.text()).get<T>();
  } catch (const std::exception& problem) {
    return damaged(what, std::string(": ") + problem.what());
  }
}

// Two numbers as text.
template <typename A, typename B>
Status parse_pair(const Blob& record, A& a, B& b, const char* what) {
  std::istringstream in{std::string(record.text())};
  if (in >> a >> b) return {};
  return damaged(what);
}

}  // namespace

Blob encode_model(const protocol::ModelRecord& model) { return Blob::of(dump(model)); }

Result<protocol::ModelRecord> decode_model(const Blob& record) {
  return decode_json<protocol::ModelRecord>(record, "model");
}

Blob encode_worker(const protocol::WorkerInfo& worker) { return Blob::of(dump(worker)); }

Result<protocol::WorkerInfo> decode_worker(const Blob& record) {
  return decode_json<protocol::WorkerInfo>(record, "worker");
}

Blob encode_condition(const protocol::Condition& condition) { return Blob::of(dump(condition)); }

Result<protocol::Condition> decode_condition(const Blob& record) {
  return decode_json<protocol::Condition>(record, "worker's link");
}

Blob encode_ref(const protocol::TensorRef& ref) {
  return Blob::of(fmt::format("{} {}", ref.bytes, ref.digest.hex()));
}

Result<protocol::TensorRef> decode_ref(const std::string& tensor, const Blob& record) {
  protocol::TensorRef ref{tensor, 0, {}};
  std::string hex;
  HYPS_CHECK(parse_pair(record, ref.bytes, hex, "feature map"));
  const auto digest = Digest::from_hex(hex);
  if (!digest) return damaged("feature map");
  ref.digest = *digest;
  return ref;
}

std::int64_t decode_ref_bytes(const Blob& record) {
  const std::string_view text = record.text();
  std::int64_t bytes = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), bytes);
  return parsed.ec == std::errc() ? bytes : 0;
}

Blob encode_file(const FileRecord& file) {
  return Blob::of(fmt::format("{} {}", file.bytes, file.verified ? 1 : 0));
}

Result<FileRecord> decode_file(const Blob& record) {
  FileRecord file;
  HYPS_CHECK(parse_pair(record, file.bytes, file.verified, "file"));
  return file;
}

Blob encode_reputation(const voting::Reputation& reputation) { return Blob::of(dump(reputation)); }

Result<voting::Reputation> decode_reputation(const Blob& record) {
  HYPS_TRY(auto reputation, decode_json<voting::Reputation>(record, "worker's reputation"));
  // The first quarantine is implied, as in the records of releases before 0.7.0.
  if (reputation.lies > 0 && reputation.quarantines == 0) reputation.quarantines = 1;
  return reputation;
}

Blob encode_totals(const Totals& totals) {
  return Blob::of(fmt::format("{} {} {}", totals.done, totals.failed, totals.superseded));
}

Result<Totals> decode_totals(const Blob& record) {
  Totals totals;
  std::istringstream in{std::string(record.text())};
  if (!(in >> totals.done >> totals.failed)) return damaged("model's totals");
  if (!(in >> totals.superseded)) totals.superseded = 0;  // of older records
  return totals;
}

}  // namespace hyps::hub

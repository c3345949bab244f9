#include "services/cli/cluster/accelerators.hpp"

#include "common/base/file.hpp"
#include "common/vision/image/shrink.hpp"

namespace hyps::cli {
namespace {

Status put_record(Client& client, std::string_view prefix, const std::string& name,
                  const std::string& value) {
  HYPS_CHECK(client.request(protocol::PutRecord{0, std::string(prefix) + name, value}));
  return {};
}

}  // namespace

Result<Accelerators> fetch_accelerators(Client& client, Milliseconds timeout) {
  HYPS_TRY(const auto reply, client.request(protocol::Query{0, "records", {}}, timeout));
  Accelerators accelerators;
  const nlohmann::json records = reply.value("records", nlohmann::json::object());
  for (const auto& [key, text] : records.items()) {
    if (!key.starts_with(protocol::kAcceleratorRecords) || !text.is_string()) continue;
    const auto accelerator = protocol::parse_accelerator(text.get<std::string>());
    if (accelerator) accelerators[accelerator->name] = *accelerator;
  }
  return accelerators;
}

Result<std::string> check_accelerator(Client& client, const protocol::Accelerator& accelerator) {
  constexpr std::size_t kMaxFileBytes = 64U << 20U;
  constexpr std::int64_t kKnownImageSide = 1280;
  HYPS_CHECK(check(accelerator));
  HYPS_TRY(const auto status, client.query("status"));
  const protocol::Capabilities hub{status.value("capabilities", std::vector<std::string>())};
  if (!hub.has(protocol::capability::kAccelerators)) {
    return Error{ErrorKind::unsupported,
                 "accelerators need hyps 0.5.0 on the hub; upgrade the hub"};
  }
  HYPS_TRY(const auto workers, client.query("workers"));
  for (const auto& worker : workers.value("workers", nlohmann::json::array())) {
    if (worker.value("id", "") != accelerator.name) continue;
    return invalid("a worker is called '" + accelerator.name + "'; choose another name");
  }
  if (accelerator.known.empty()) return std::string();
  HYPS_TRY(const Blob file, read_file(accelerator.known, kMaxFileBytes));
  auto jpeg = image::shrink(file, kKnownImageSide, std::int64_t{1} << 29U);
  return jpeg ? jpeg : jpeg.error().about(accelerator.known);
}

Status put_accelerator(Client& client, const protocol::Accelerator& accelerator,
                       const std::string& known_image) {
  if (!known_image.empty()) {
    HYPS_CHECK(put_record(client, protocol::kKnownImageRecords, accelerator.name, known_image));
  }
  return put_record(client, protocol::kAcceleratorRecords, accelerator.name, to_text(accelerator));
}

Status remove_accelerator(Client& client, const std::string& name) {
  return put_record(client, protocol::kAcceleratorRecords, name, {});
}

}  // namespace hyps::cli

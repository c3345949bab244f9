#include "services/cli/cluster/accelerators.hpp"

#include "common/api/replies/replies.hpp"
#include "common/base/file.hpp"
#include "common/vision/image/shrink.hpp"

namespace hyps::cli {

SettingTable settings_of(protocol::Accelerator& accelerator) {
  const auto set_known = [&accelerator](const std::string& path) {
    accelerator.known = path.empty() ? "" : std::filesystem::absolute(path).string();
    return Status();
  };
  // clang-format off
  return {
      Setting("address", &accelerator.address, "zmq://HOST:PORT[/FILE] for Frigate's detector "
              "protocol, or http://HOST:PORT[/v2/models/NAME] for KServe v2").as_option("address"),
      Setting("model", &accelerator.model,
              "The model that it runs; required if several are deployed"),
      Setting("known", &accelerator.known, "A photo with objects of several classes, to test it "
              "with [wait for a camera]").parsed_by(set_known)};
  // clang-format on
}

Result<std::string> check_accelerator(Client& client, const protocol::Accelerator& accelerator) {
  constexpr std::size_t kMaxFileBytes = 64U << 20U;
  constexpr std::int64_t kKnownImageSide = 1280;
  HYPS_CHECK(check(accelerator));
  HYPS_TRY(const auto workers, reply::list<reply::Worker>(client));
  if (std::ranges::count(workers, accelerator.name, &reply::Worker::id) > 0) {
    return invalid("a worker is called '" + accelerator.name + "'; choose another name");
  }
  if (accelerator.known.empty()) return std::string();
  HYPS_TRY(const Blob file, read_file(accelerator.known, kMaxFileBytes));
  auto jpeg = image::shrink(file, kKnownImageSide, std::int64_t{1} << 29U);
  return jpeg ? jpeg : jpeg.error().about(accelerator.known);
}

Status put_accelerator(Client& client, const protocol::Accelerator& before,
                       const protocol::Accelerator& after, const std::string& known_image) {
  if (!known_image.empty())
    HYPS_CHECK(
        put_record(client, std::string(protocol::kKnownImageRecords) + after.name, known_image));
  const Json old = before.name.empty() ? Json() : parse_json(to_text(before));
  return patch_record(client, {std::string(protocol::kAcceleratorRecords) + after.name,
                               Patch::between(old, parse_json(to_text(after)))});
}

Status remove_accelerator(Client& client, const std::string& name) {
  return put_record(client, std::string(protocol::kAcceleratorRecords) + name, {});
}

}  // namespace hyps::cli

#include "common/vision/answer/stated_keys.hpp"

#include <fmt/format.h>

#include <vector>

#include "common/base/yaml/yaml_reader.hpp"
#include "common/vision/image/kinds.hpp"
#include "common/vision/image/yaml.hpp"

namespace hyps::answer {
namespace {

Result<std::string> stated_kind(const YAML::Node& root) {
  const YAML::Node kind = root["preprocessing"];
  const YAML::Node keras = root["keras"];
  if (keras.IsDefined()) {
    if (kind.IsDefined()) return invalid("both keras and preprocessing name a kind; remove one");
    HYPS_TRY(const std::string mode, image::choice("keras", keras, {"caffe", "tf", "torch"}));
    return "keras-" + mode;
  }
  if (!kind.IsDefined()) return std::string();
  std::vector<std::string> names = image::preprocess_kind_names();
  names.emplace_back("unknown");
  return image::choice("preprocessing", kind, names);
}

}  // namespace

Result<StatedKeys> stated_keys(const std::string& yaml) {
  return image::parse_yaml(yaml, [&yaml](const YAML::Node& root) -> Result<StatedKeys> {
    const std::vector<YAML::Node> documents = parse_yaml_documents(yaml);
    for (std::size_t i = 1; i < documents.size(); ++i) {
      if (documents[i].IsNull()) continue;
      return invalid(fmt::format("preprocess line {}: a second document begins; remove its '---'",
                                 documents[i].Mark().line + 1));
    }
    StatedKeys keys;
    for (const auto& entry : root) {
      if (keys.names.insert(entry.first.Scalar()).second) continue;
      return invalid(fmt::format("preprocess line {}: {} is set twice; remove one",
                                 entry.first.Mark().line + 1, entry.first.Scalar()));
    }
    HYPS_TRY(keys.kind, stated_kind(root));
    return keys;
  });
}

}  // namespace hyps::answer

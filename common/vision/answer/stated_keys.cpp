#include "common/vision/answer/stated_keys.hpp"

#include <algorithm>
#include <map>

#include "common/vision/image/yaml.hpp"

namespace hyps::answer {

Result<StatedKeys> stated_keys(const std::string& yaml) {
  return image::parse_yaml(yaml, [](const YAML::Node& root) -> Result<StatedKeys> {
    std::map<std::string, std::vector<YAML::Node>> values;
    for (const auto& entry : root) values[entry.first.Scalar()].push_back(entry.second);
    StatedKeys keys;
    for (const auto& [key, all] : values) {
      keys.names.insert(key);
      if (all.size() == 1) continue;
      // Keys of this library are looked up, and those of the preprocessing are applied in order.
      const bool first_wins = std::ranges::count(image::kAnswerKeys, key) > 0;
      YAML::Emitter used;
      used << YAML::Flow << (first_wins ? all.front() : all.back());
      keys.warnings.push_back(
          fmt::format("{} is set {} times, and the {} value is used, {}; remove the others", key,
                      all.size(), first_wins ? "first" : "last", used.c_str()));
    }
    return keys;
  });
}

}  // namespace hyps::answer

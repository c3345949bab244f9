#include "common/plan/bundle/spec_file.hpp"

#include <system_error>
#include <utility>

#include "common/base/file.hpp"
#include "common/cluster/protocol/old_spec.hpp"
#include "common/vision/answer/labels.hpp"

namespace hyps::bundle {

Result<std::string> text_if_present(const std::filesystem::path& file) {
  constexpr std::size_t kMaxBytes = 16U << 20U;
  if (std::error_code absent; !std::filesystem::exists(file, absent)) return std::string();
  HYPS_TRY(const Blob text, read_file(file, kMaxBytes));
  return std::string(text.text());
}

Result<protocol::ModelSpec> read_spec(const std::filesystem::path& folder) {
  HYPS_TRY(const std::string text, text_if_present(folder / protocol::kSpecFile));
  if (!text.empty()) return protocol::decode_spec(text);
  protocol::OldFiles files;
  for (const char* name : protocol::kOldSettingsFiles) {
    HYPS_TRY(std::string content, text_if_present(folder / name));
    if (!content.empty()) files[name] = std::move(content);
  }
  return protocol::convert_spec(files);
}

Result<answer::Reader> parse_reader(const protocol::ModelSpec& spec, const std::string& labels,
                                    const std::vector<cnn::Value>& outputs) {
  auto said = answer::parse_detector(spec.reading, outputs);
  if (!said) return said.error().about(protocol::kSpecFile);
  if (said->detector) {
    said->detector->validates = spec.validation != "none";
    said->detector->validates_fully = spec.validation == "full";
  }
  return answer::Reader{answer::parse_labels(labels), std::move(said->detector), said->task,
                        said->pooling, said->probability.value_or(answer::Probability::none)};
}

}  // namespace hyps::bundle

// The files of a deployed model (services/manager/README.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/digest.hpp"
#include "common/cluster/protocol/model_spec.hpp"
#include "common/cluster/protocol/refs.hpp"

namespace hyps::protocol {

// The entry for a model.json with this content.
inline FileRef spec_file(std::string_view text) {
  return {kSpecFile, text.size(), digest_of(text)};
}

// A model's revision covers its settings, its weights, its other data and its second models.
inline Digest revision_of(const std::vector<FileRef>& files) {
  std::string text;
  for (const FileRef& file : files) text += file.name + file.digest.hex();
  return digest_of(text);
}

// The hub adds the files of each second model under this prefix.
inline std::string linked_prefix(std::size_t index) {
  return "then" + std::to_string(index + 1) + ".";
}
inline bool is_linked(const std::string& file) {
  return file.size() > 6 && file.starts_with("then") && file[4] > '0' && file[4] <= '9' &&
         file[5] == '.';
}

}  // namespace hyps::protocol

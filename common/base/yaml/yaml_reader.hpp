// The one reader of YAML. Its limits keep any text from exhausting a Pi's memory or time.
#pragma once

#include <yaml-cpp/yaml.h>

#include <string_view>
#include <vector>

namespace hyps {

// Both throw YAML::Exception, with the line of the fault. An alias counts as a copy of its anchor.
std::vector<YAML::Node> parse_yaml_documents(std::string_view text);
// Returns the first document, or null.
YAML::Node parse_yaml_document(std::string_view text);

}  // namespace hyps

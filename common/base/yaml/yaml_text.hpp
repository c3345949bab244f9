// Text in a YAML file.
#pragma once

#include <string>

namespace hyps {

// Every reader of YAML, and of JSON, reads the result as this text.
std::string yaml_quoted(const std::string& text);
// Leaves out the quotes of a plain word or path, which no reader takes for anything but text.
std::string yaml_text(const std::string& text);

}  // namespace hyps

// Text in a YAML file.
#pragma once

#include <string>

namespace hyps {

// Every reader of YAML, and of JSON, reads the result as this text.
std::string yaml_quoted(const std::string& text);
// Leaves out the quotes if no reader needs them. It is not meant for items in brackets.
std::string yaml_text(const std::string& text);

}  // namespace hyps

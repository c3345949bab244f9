// The form in which `-o json` prints.
#pragma once

#include <string>

namespace hyps::cli {

// A file's name need not be UTF-8, but JSON must be, so such bytes are replaced.
template <typename AnyJson>
std::string indented(const AnyJson& value) {
  return value.dump(2, ' ', false, AnyJson::error_handler_t::replace);
}

}  // namespace hyps::cli

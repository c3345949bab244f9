#include "common/base/json.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json_reader.hpp"

namespace hyps {

nlohmann::json parse_json(std::string_view text) {
  constexpr int kSyntaxError = 101;
  nlohmann::json root;
  const Status read = read_json(text, root);
  if (!read) throw nlohmann::json::other_error::create(kSyntaxError, read.error().message, nullptr);
  return root;
}

nlohmann::json parse_json_or_discard(std::string_view text) {
  nlohmann::json root;
  if (!read_json(text, root)) root = nlohmann::json::value_t::discarded;
  return root;
}

}  // namespace hyps

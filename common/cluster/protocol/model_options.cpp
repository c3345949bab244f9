#include "common/cluster/protocol/model_options.hpp"

#include "common/base/json.hpp"
#include "common/cluster/protocol/model_options_json.hpp"

namespace hyps::protocol {

std::string encode_options(const ModelOptions& options) {
  return nlohmann::json(options).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

Result<ModelOptions> decode_options(const std::string& json) {
  try {
    return parse_json(json).get<ModelOptions>();
  } catch (const nlohmann::json::exception& error) {
    return invalid(std::string("the model's options are malformed: ") + error.what());
  }
}

}  // namespace hyps::protocol

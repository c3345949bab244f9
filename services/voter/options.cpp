#include "services/voter/options.hpp"

#include "common/cluster/service/options.hpp"

namespace hyps::voter {

namespace {

constexpr std::int64_t kTebibyte = std::int64_t{1} << 40U;
constexpr std::int64_t kDayMs = std::int64_t{24} * 3600 * 1000;

}  // namespace

void declare(runtime::Schema& schema, Options& options) {
  schema.text("id", &options.id, "Name of this voter");
  schema.bytes("max_value_bytes", &options.max_value_bytes, 1, kTebibyte,
               "Total memory for feature maps under comparison. Incoming ones may use the same "
               "amount again");
  schema.integer("values_timeout_ms", &options.values_timeout_ms, 1000, kDayMs,
                 "Timeout in ms for receiving the tensors of a vote");
  service::declare(schema, options.log);
  runtime::declare(schema, options.broker);
}

}  // namespace hyps::voter

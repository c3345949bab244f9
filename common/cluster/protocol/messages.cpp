#include "common/cluster/protocol/messages.hpp"

namespace hyps::protocol {

HYPS_DEFINE_VARIANT(Message)

}  // namespace hyps::protocol

#include "services/voter/events.hpp"

namespace hyps::voter {

HYPS_DEFINE_VARIANT(Event)
HYPS_DEFINE_VARIANT(Effect)

}  // namespace hyps::voter

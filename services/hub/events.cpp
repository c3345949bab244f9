#include "services/hub/events.hpp"

namespace hyps::hub {

HYPS_DEFINE_VARIANT(Event)
HYPS_DEFINE_VARIANT(Effect)

}  // namespace hyps::hub

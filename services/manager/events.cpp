#include "services/manager/events.hpp"

namespace hyps::manager {

HYPS_DEFINE_VARIANT(Event)
HYPS_DEFINE_VARIANT(Effect)

}  // namespace hyps::manager

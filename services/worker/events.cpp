#include "services/worker/events.hpp"

namespace hyps::worker {

HYPS_DEFINE_VARIANT(Event)
HYPS_DEFINE_VARIANT(Effect)

}  // namespace hyps::worker

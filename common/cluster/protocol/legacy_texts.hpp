// Releases before 0.7.0 state some facts only in sentences. These functions read them, where such a
// message or record arrives. No other code may decide by the text of a peer.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/cluster/protocol/manager.hpp"
#include "common/cluster/protocol/states.hpp"
#include "common/cluster/protocol/worker.hpp"

namespace hyps::protocol {

// The kind of an outcome's `error`.
FailureCode failure_code_in(JobState state, std::string_view text);

// The kind of a worker's TaskFailed.
FailureCode failure_code_in(const TaskFailed& failed);

// The problems in Heartbeat::problem.
std::vector<WorkerProblem> problems_in(const std::string& text);

// What a model waits for. A frame cannot gain a field, so managers of all releases use a phrase.
enum class ModelWait : std::uint8_t { nothing, plan, workers, larger_workers, other };
ModelWait model_wait_in(std::string_view text);

// The workers in an event's `detail`. Job records store only that text, so that every release
// can read them.
struct EventFacts {
  std::vector<std::string> agree;
  std::vector<std::string> differ;
  std::string taken_from;
};
EventFacts event_facts_in(EventKind kind, const std::string& text);

}  // namespace hyps::protocol

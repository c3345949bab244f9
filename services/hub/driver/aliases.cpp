#include "services/hub/driver/aliases.hpp"

#include <utility>

#include "common/cluster/security/pseudonym.hpp"

namespace hyps::hub {

std::string Aliases::alias_of(const std::string& name) {
  if (key_.empty() || seal::is_pseudonym(name)) return name;
  if (const auto known = aliases_.find(name); known != aliases_.end()) return known->second;
  std::string alias = seal::pseudonym(key_, name);
  keep(alias, name);
  return alias;
}

void Aliases::keep(const std::string& alias, const std::string& name) {
  if (names_.size() >= kMostNames) {
    before_ = std::exchange(names_, {});
    aliases_.clear();
  }
  names_[alias] = name;
  aliases_[name] = alias;
}

std::string Aliases::name_of(const std::string& alias) {
  if (!seal::is_pseudonym(alias)) return alias;
  if (const auto known = names_.find(alias); known != names_.end()) return known->second;
  const auto old = before_.find(alias);
  if (old == before_.end()) return alias;
  std::string name = old->second;
  keep(alias, name);
  return name;
}

protocol::TaskKey Aliases::hidden(const protocol::TaskKey& task) {
  return {JobId(alias_of(task.job.text)), PlanId(alias_of(task.plan.text)), task.partition};
}

void Aliases::reveal(protocol::TaskKey& task) {
  task.job.text = name_of(task.job.text);
  task.plan.text = name_of(task.plan.text);
}

void Aliases::reveal_in(std::string& text) {
  for (std::size_t at = 0; at + seal::kPseudonymBytes <= text.size(); ++at) {
    const std::string_view word = std::string_view(text).substr(at, seal::kPseudonymBytes);
    if (seal::is_pseudonym(word)) text.replace(at, word.size(), name_of(std::string(word)));
  }
}

void Aliases::hide(protocol::Message& message) {
  if (auto* assign = std::get_if<protocol::Assign>(&message)) {
    // The digest of a published network would name it too.
    const auto hide_network = [&](Digest& network) {
      if (!key_.empty()) network = digest_of(seal::pseudonym(key_, network.hex()));
    };
    for (auto& assigned : assign->partitions) {
      assigned.plan.text = alias_of(assigned.plan.text);
      hide_network(assigned.network);
    }
    for (Digest& network : assign->networks) hide_network(network);
  } else if (auto* assignment = std::get_if<protocol::TaskAssignment>(&message)) {
    for (auto& step : assignment->steps) step.task = hidden(step.task);
  } else if (auto* forget = std::get_if<protocol::Forget>(&message)) {
    forget->task = hidden(forget->task);
  }
}

void Aliases::reveal(protocol::Heartbeat& heartbeat) {
  for (auto& task : heartbeat.tasks) reveal(task);
  for (auto& loaded : heartbeat.loaded) reveal_in(loaded.text);
  reveal_in(heartbeat.problem);
  heartbeat.fault.plan.text = name_of(heartbeat.fault.plan.text);
  for (protocol::WorkerProblem& problem : heartbeat.problems) {
    problem.plan.text = name_of(problem.plan.text);
    reveal_in(problem.message);
  }
}

void Aliases::reveal(protocol::Message& message) {
  if (auto* beat = std::get_if<protocol::Heartbeat>(&message)) {
    reveal(*beat);
  } else if (auto* failure = std::get_if<protocol::TaskFailure>(&message)) {
    reveal(failure->task);
    reveal_in(failure->message);
  } else if (auto* done = std::get_if<protocol::TaskDone>(&message)) {
    reveal(done->task);
  } else if (auto* lacking = std::get_if<protocol::Lacking>(&message)) {
    reveal(lacking->task);
  }
}

}  // namespace hyps::hub

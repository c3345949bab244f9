// The hub's JSON (docs/API.md) as text for people.
#pragma once

#include "common/api/replies/replies.hpp"

namespace hyps::cli {

// `what` is a word of `hyps get`.
Result<std::string> shown(const std::string& what, const Json& json);
std::string shown(const std::vector<reply::Verdict>& verdicts);
std::string shown(const std::vector<reply::Checkpoint>& checkpoints);
std::string shown(const std::vector<reply::Incident>& incidents);

std::string worker_state(const reply::Worker& worker);
std::string memory_text(const reply::Worker& worker);  // For example "1.0 MB of 4.0 MB".
// The job's best findings, or why it has none.
std::string answer_text(const reply::Job& job);

// Turns "set_aside" into "set aside".
std::string as_words(std::string name);
std::string shown(const reply::ClusterStatus& status);
std::string shown(const std::vector<reply::Worker>& workers);
std::string shown(const std::vector<reply::Job>& jobs);
std::string shown(const std::vector<reply::Copy>& copies);
std::string shown(const std::vector<reply::FeatureMap>& maps);
// A job's timeline, one line an event, time since acceptance first.
std::string timeline_text(const reply::Timeline& timeline);
std::string event_text(const reply::JobEvent& event);

}  // namespace hyps::cli

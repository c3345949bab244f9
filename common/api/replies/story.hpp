// Explains a job's timeline, so that the dashboard and the command line say the same.
#pragma once

#include "common/api/replies/replies.hpp"

namespace hyps::reply {

// Sets `spans` and `story`. The story is empty if nothing has gone wrong.
void explain(JobDetails& job, const Timeline& timeline);

// The `detail` of a vote's event.
std::string vote_detail(const Verdict& verdict);

// Of verdicts that are newest first, keeps the last few dissents and the last few others.
std::vector<Verdict> notable_verdicts(std::vector<Verdict> verdicts);

// "w1, w2 and w3". A long list ends with a count.
std::string in_words(Texts names);
std::string duration_text(std::int64_t ms);

}  // namespace hyps::reply

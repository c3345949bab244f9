// What people are told of workers, and of what was voted on them (API.md).
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

reply::Worker worker_reply(const State& s, const Worker& worker);
// What was voted last, newest first, and what it made of everybody's name.
// Whether a recent task has taken the worker far longer than it should.
bool is_slow(const State& s, const Worker& worker);
reply::Votes votes_reply(const State& s);

}  // namespace hyps::hub

// What workers tell of their links and neighbours, for whoever plans. Links are kept in the store:
// a hub that was started anew knows them before feature maps have passed.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void on_condition(State& s, const WorkerId& worker, const protocol::Condition& told);
// A feature map of the worker has come: how fast its link took it.
void note_stream(State& s, const WorkerId& worker, const bus::Arrival& arrival);
// As far as it is known. What comes to a worker no faster than another one sends may be held up
// there, and says nothing about its own link.
protocol::Condition condition_of(const State& s, const Worker& worker);
protocol::Conditions conditions_of(const State& s);

}  // namespace hyps::hub

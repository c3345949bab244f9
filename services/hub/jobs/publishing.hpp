// Delivers results at least once.
#pragma once

#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// An answer must not reach what listens for something else: our inboxes, or an input topic, where
// it would come back as a job, or Home Assistant.
bool is_answer_topic(const Config& config, const std::string& topic);
// To the asker's response topic, or the output topic where it named none.
void publish_answer(State& s, const JobId& job, const ModelName& model, const std::string& answer,
                    const Asker& asker);
// Publishes a finished job on the output topic, and on each response topic.
void publish_to_all(State& s, const JobId& id);
// The same for every result that is not published yet, oldest first.
void publish_pending(State& s);
// Publishes again what the bus did not take; takes the mark off what the broker has.
void announce(State& s);

}  // namespace hyps::hub

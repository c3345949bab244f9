// Home Assistant finds each camera by itself, with the last answer to it: where the operator wants
// it (`home_assistant`; README.md, "Home Assistant").
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "common/home_assistant/messages.hpp"
#include "services/hub/state.hpp"

namespace hyps::hub {

home_assistant::Settings sensor_settings(const Config& config);
std::string birth_topic(const Config& config);  // there it says that it has begun

// What is to be told of a job whose answer is known, once that is written. Empty: nothing.
std::string last_answer_of(State& s, const JobSummary& job, const nlohmann::json& answer);
void tell_last_answer(State& s, const Line& line, std::string answer);
// Of all sources, to a broker or a Home Assistant that may have forgotten them.
void tell_last_answers(State& s);
// Those of models that are gone, here and there.
void forget_last_answers(State& s);
// The last picture of the source whose turn it is. On tick.
void tell_last_picture(State& s);
// Turns sensors off, updates their availability and checks the watched labels. On tick.
void update_sensors(State& s);
// Warnings about watched labels that a model lacks.
std::set<std::string> label_warnings(const State& s);

void on_foreign_message(State& s, const std::string& topic, const Blob& payload);

}  // namespace hyps::hub

// Stored files of models and bundles that are damaged: noticed, told, and made again.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// "bundle v02 of shapes", "model.onnx of shapes"; empty: nothing refers to it.
std::string owner_of(const State& s, const Digest& digest);

// Bytes of this file are gone or are not what was stored: it counts as missing from now on, and may
// be uploaded again.
void lose_file(State& s, const Digest& file, const std::string& why);
// Loses the file if the error says that the bytes are gone for good.
void on_part_unreadable(State& s, const Digest& file, const Error& error);
void on_part_not_sent(State& s, const PartNotSent& event);
// A worker that is refused a part of a missing file has no copy of its own.
void note_lack(State& s, const Peer& peer, const Digest& file);
// The file is whole (again): whoever waits for it goes on.
void on_file_whole(State& s, const Digest& file);

// Plans of models whose bundles a manager has to make again, and can.
std::vector<PlanId> damaged_plans(const State& s);
// What is missing of a model and what to do; empty: nothing.
std::string damage_of(const State& s, const protocol::ModelRecord& model);

}  // namespace hyps::hub

// The pages of `hyps describe`. They leave internal details to -o json.
#pragma once

#include <string>

#include "common/api/replies/replies.hpp"

namespace hyps::cli {

std::string page_of(const reply::Worker& worker);
std::string page_of(const reply::ModelDetails& model);
std::string page_of(const reply::JobDetails& job);

// The rate under load, and its bottleneck.
std::string measured_text(const std::optional<reply::Measured>& measured);

}  // namespace hyps::cli

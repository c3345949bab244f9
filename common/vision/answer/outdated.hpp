// Finds the stored models whose preprocessing would improve if they were deployed again.
#pragma once

#include <string>

namespace hyps::answer {

// Says why, or is empty if the model would not change. The last three arguments are members of its
// ModelSpec.
std::string redeployment_advice(const std::string& model, const std::string& reading,
                                const std::string& guesses, bool is_fast);

}  // namespace hyps::answer

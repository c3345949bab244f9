// Keeps the secrets in a camera's URLs out of the set-up file, as ${VARIABLE}.
#pragma once

#include "common/api/admin/records.hpp"

namespace hyps::cli {

// How the file has one of the row's texts. The other `cameras` get different variables.
std::string with_variables(const Setting& row, std::string text, const std::string& camera,
                           const std::map<std::string, Camera>& cameras);

// Takes each variable from the environment, or else from the URL that this setting has at present.
Result<std::string> without_variables(const std::string& text, const Setting& present,
                                      const Camera& camera);

}  // namespace hyps::cli

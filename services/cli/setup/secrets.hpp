// Keeps the secrets in a camera's URLs out of the set-up file, as ${VARIABLE}.
#pragma once

#include "services/cli/setup/camera_settings.hpp"

namespace hyps::cli {

using Secrets = std::map<std::string, std::string>;  // By variable.

// Replaces the secrets in the texts `address` and `webhook`, and returns them.
Secrets hide_secrets(const std::string& camera, SettingTexts& texts);

// Takes each variable from the environment, or else from `known`. Within a URL's user name or
// password, its value is percent-encoded.
Result<std::string> with_secrets(const std::string& text, const Secrets& known);

}  // namespace hyps::cli

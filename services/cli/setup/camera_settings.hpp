// A camera's settings by name and as text, for `hyps camera set` and the set-up file.
#pragma once

#include "services/gateway/cameras/camera.hpp"

namespace hyps::cli {

struct CameraSetting {
  const char* key;     // In the set-up file.
  const char* option;  // Its option in `hyps camera set`.
  const char* summary;
  // A collection takes NAME=VALUE, and an empty VALUE removes that one.
  bool is_collection = false;
};
const std::vector<CameraSetting>& camera_settings();

// What `hyps camera add` makes of only a name.
gateway::Camera new_camera(const std::string& name);

// A relative path of a video file begins in the working directory.
Status set_setting(gateway::Camera& camera, const std::string& key, const std::string& text);

// By key. A member of a collection has a key such as "zones.steps".
using SettingTexts = std::map<std::string, std::string>;
SettingTexts texts_of(const gateway::Camera& camera);
// The keys whose texts differ.
std::vector<std::string> differences(const SettingTexts& a, const SettingTexts& b);

}  // namespace hyps::cli

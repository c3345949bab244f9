// Makes options of the rows in a table of settings.
#pragma once

#include "common/base/arguments/arguments.hpp"
#include "services/cli/cluster/model_settings.hpp"

namespace hyps::cli {

// The options set the rows' members. The help lists them under the heading, if there is one.
// `named` receives the keys of the options that are given with a value.
void add_options(const Arguments& verb, const SettingTable& table, const std::string& heading = "",
                 std::set<std::string>* named = nullptr);

// The options only collect their texts. They are those of `keys`, or else all. For a new camera,
// the address is an argument, and the help has the defaults.
void add_camera_options(const Arguments& verb, SettingTexts& texts, bool is_new,
                        const Texts& keys = {});

}  // namespace hyps::cli

hyps_component(profile USES base cnn lowering planning LINKS nlohmann_json::nlohmann_json fmt::fmt)
add_subdirectory(measuring)

hyps_component(replies USES base LINKS nlohmann_json::nlohmann_json fmt::fmt)

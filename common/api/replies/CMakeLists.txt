hyps_component(replies USES base protocol LINKS nlohmann_json::nlohmann_json fmt::fmt)

hyps_component(types USES base LINKS nlohmann_json::nlohmann_json)

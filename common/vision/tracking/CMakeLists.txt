hyps_component(tracking USES base LINKS nlohmann_json::nlohmann_json)

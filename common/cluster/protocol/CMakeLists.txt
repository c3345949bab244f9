hyps_component(protocol USES base LINKS nlohmann_json::nlohmann_json)

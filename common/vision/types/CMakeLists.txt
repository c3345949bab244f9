hyps_component(types HOT USES base LINKS nlohmann_json::nlohmann_json)

hyps_component(protocol HOT USES base LINKS nlohmann_json::nlohmann_json)

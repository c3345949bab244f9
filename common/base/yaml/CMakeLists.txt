hyps_component(yaml USES base LINKS yaml-cpp nlohmann_json::nlohmann_json)

hyps_component(voting COMPUTES USES base protocol LINKS nlohmann_json::nlohmann_json fmt::fmt)

hyps_component(security USES base LINKS ssl crypto nlohmann_json::nlohmann_json fmt::fmt)

hyps_component(client USES base protocol bus runtime LINKS nlohmann_json::nlohmann_json fmt::fmt)

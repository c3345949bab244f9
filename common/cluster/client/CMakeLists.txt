hyps_component(client USES base protocol messaging runtime LINKS nlohmann_json::nlohmann_json fmt::fmt)

hyps_component(webhook USES base types image drawing LINKS nlohmann_json::nlohmann_json fmt::fmt)

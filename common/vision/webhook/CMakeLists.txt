hyps_component(webhook USES base types image drawing LINKS hyps_http nlohmann_json::nlohmann_json fmt::fmt)

hyps_component(broker USES base protocol image messaging LINKS nlohmann_json::nlohmann_json)
add_subdirectory(plugin)

hyps_component(broker USES base protocol image messaging security LINKS nlohmann_json::nlohmann_json)
add_subdirectory(plugin)

hyps_component(broker USES base image messaging LINKS nlohmann_json::nlohmann_json)
add_subdirectory(plugin)

hyps_component(regions USES base image answer LINKS nlohmann_json::nlohmann_json)

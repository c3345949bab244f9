hyps_component(home_assistant USES base types LINKS nlohmann_json::nlohmann_json fmt::fmt)
target_compile_definitions(hyps_home_assistant PRIVATE HYPS_VERSION="${PROJECT_VERSION}")

hyps_component(runtime USES base yaml protocol LINKS nlohmann_json::nlohmann_json yaml-cpp spdlog::spdlog fmt::fmt Threads::Threads)
target_compile_definitions(hyps_runtime PRIVATE HYPS_VERSION="${PROJECT_VERSION}")

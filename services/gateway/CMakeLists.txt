hyps_component(gateway USES base cnn http client home_assistant video service tracking regions
  LINKS hyps_answer hyps_npz hyps_partition hyps_security crypto zmq nlohmann_json::nlohmann_json fmt::fmt)
# The command line uses other parts of this library, and should not have to load libzmq.
set_source_files_properties(shell.cpp zmq/router.cpp zmq/server.cpp websockets/launcher.cpp websockets/proxy.cpp
  websockets/settings.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_compile_definitions(hyps_gateway PRIVATE HYPS_VERSION="${PROJECT_VERSION}")
hyps_program(hyps-gateway USES gateway LINKS fmt::fmt)

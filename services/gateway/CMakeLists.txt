hyps_component(gateway USES admin base cnn http client home_assistant video service tracking regions webhook
  LINKS hyps_broker hyps_answer hyps_npz hyps_partition hyps_security crypto zmq nlohmann_json::nlohmann_json fmt::fmt)
target_compile_definitions(hyps_gateway PRIVATE HYPS_VERSION="${PROJECT_VERSION}")
hyps_program(hyps-gateway USES gateway LINKS fmt::fmt)
add_dependencies(hyps-gateway hyps-broker)

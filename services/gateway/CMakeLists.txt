hyps_component(gateway USES base cnn http client home_assistant video service
  LINKS hyps_answer hyps_certs hyps_npz hyps_partition hyps_seal nlohmann_json::nlohmann_json fmt::fmt)
target_compile_definitions(hyps_gateway PRIVATE HYPS_VERSION="${PROJECT_VERSION}")
hyps_program(hyps-gateway USES gateway LINKS fmt::fmt)

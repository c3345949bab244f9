hyps_component(worker HOT USES base cnn security protocol engine onnx image answer bundle messaging runtime service LINKS nlohmann_json::nlohmann_json fmt::fmt)
add_subdirectory(accelerators)
hyps_program(hyps-worker USES worker accelerators LINKS fmt::fmt)

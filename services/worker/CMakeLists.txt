hyps_component(worker USES base cnn protocol engine onnx image answer bundle messaging runtime service LINKS nlohmann_json::nlohmann_json fmt::fmt)
hyps_program(hyps-worker USES worker LINKS fmt::fmt)

hyps_component(bundle USES base cnn partition onnx image answer regions LINKS nlohmann_json::nlohmann_json fmt::fmt)

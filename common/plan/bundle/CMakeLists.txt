hyps_component(bundle USES base cnn protocol partition onnx image answer regions LINKS nlohmann_json::nlohmann_json fmt::fmt)

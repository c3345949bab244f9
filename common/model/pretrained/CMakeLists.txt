hyps_component(pretrained HOT USES base cnn zoo LINKS hyps_onnx nlohmann_json::nlohmann_json fmt::fmt)

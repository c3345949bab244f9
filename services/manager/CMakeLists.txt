hyps_component(manager USES base protocol partition planning profile onnx image bundle messaging runtime service LINKS nlohmann_json::nlohmann_json fmt::fmt)
hyps_program(hyps-manager USES manager group LINKS fmt::fmt)

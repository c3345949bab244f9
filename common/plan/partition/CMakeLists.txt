hyps_component(partition HOT USES base cnn LINKS nlohmann_json::nlohmann_json fmt::fmt)

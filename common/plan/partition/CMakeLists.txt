hyps_component(partition USES base cnn LINKS nlohmann_json::nlohmann_json fmt::fmt)

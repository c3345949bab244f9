hyps_component(group USES base replies cnn npz protocol engine bundle messaging runtime service worker LINKS nlohmann_json::nlohmann_json fmt::fmt)

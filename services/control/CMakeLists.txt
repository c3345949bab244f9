hyps_component(control USES base security compression http store runtime transport
               LINKS crypto nlohmann_json::nlohmann_json fmt::fmt Threads::Threads)

hyps_component(control USES base certs compression seal http store runtime transport
               LINKS crypto nlohmann_json::nlohmann_json fmt::fmt Threads::Threads)

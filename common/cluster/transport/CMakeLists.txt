hyps_component(transport USES base LINKS paho-mqttpp3 paho-mqtt3as mosquitto ssl crypto fmt::fmt Threads::Threads
               nlohmann_json::nlohmann_json)
# Nobody of ours calls it, so the linker must be told that it is wanted.
target_link_options(hyps_transport INTERFACE LINKER:--undefined=usleep)

# The command line uses the worker's library, and should not have to load libzmq.
hyps_component(accelerators USES worker http LINKS zmq nlohmann_json::nlohmann_json fmt::fmt)

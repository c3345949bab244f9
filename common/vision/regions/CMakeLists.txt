hyps_component(regions USES base image answer LINKS nlohmann_json::nlohmann_json fmt::fmt)
# The gateway uses only this file, and should not have to load the image decoders.
set_source_files_properties(hints.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

hyps_component(answer HOT USES base yaml cnn types image LINKS yaml-cpp nlohmann_json::nlohmann_json fmt::fmt)
# The gateway uses only this file, and should not have to load the image decoders.
set_source_files_properties(labels.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

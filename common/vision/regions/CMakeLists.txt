hyps_component(regions HOT USES base types image answer LINKS fmt::fmt)
# The gateway uses only this file, and should not have to load the image decoders.
set_source_files_properties(jpeg_hints.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

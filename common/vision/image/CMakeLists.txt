find_package(JPEG REQUIRED)
find_package(PNG REQUIRED)
# hyps_types also turns off fused multiply-add, which would change the weights of the filters.
hyps_component(image COMPUTES USES base yaml cnn npz LINKS hyps_types JPEG::JPEG PNG::PNG webp heif tiff gif crypto yaml-cpp nlohmann_json::nlohmann_json fmt::fmt)

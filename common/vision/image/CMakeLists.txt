find_package(JPEG REQUIRED)
find_package(PNG REQUIRED)
hyps_component(image COMPUTES USES base cnn npz LINKS JPEG::JPEG PNG::PNG webp heif tiff gif crypto yaml-cpp nlohmann_json::nlohmann_json fmt::fmt)

find_package(Protobuf REQUIRED)
# Debian 13's ONNXConfig.cmake looks for Protobuf in /usr/include, even when the build has a sysroot.
find_package(ONNX REQUIRED CONFIGS ONNXTargets.cmake)
if(NOT TARGET ONNX::onnx_proto)  # Debian 12's ONNX names its targets without the namespace
  add_library(ONNX::onnx_proto ALIAS onnx_proto)
endif()
hyps_component(onnx HOT USES base cnn LINKS ONNX::onnx_proto protobuf::libprotobuf fmt::fmt)

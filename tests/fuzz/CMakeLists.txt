# Fuzz targets (clang's libFuzzer): <target>.cpp is the program fuzz_<target>; fuzz_seeds writes what
# each begins with. Built with -DHYPS_FUZZ=ON (preset fuzz), run by run.sh.
find_package(GTest REQUIRED)

set(CMAKE_UNITY_BUILD OFF)
add_custom_target(fuzz_targets)

function(hyps_fuzz_target name)
  add_executable(fuzz_${name} ${name}.cpp)
  target_link_libraries(fuzz_${name} PRIVATE ${ARGN})
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzz_targets fuzz_${name})
endfunction()

hyps_fuzz_target(message hyps_messaging)
hyps_fuzz_target(stream hyps_messaging hyps_compression)
hyps_fuzz_target(plan hyps_render)
hyps_fuzz_target(config hyps_runtime)
hyps_fuzz_target(onnx hyps_onnx)
hyps_fuzz_target(network hyps_onnx hyps_partition)
target_sources(fuzz_network PRIVATE mutate.cpp)
hyps_fuzz_target(input hyps_image hyps_onnx)
hyps_fuzz_target(preprocess hyps_image)
hyps_fuzz_target(detector hyps_answer)
hyps_fuzz_target(npz hyps_npz)
hyps_fuzz_target(form hyps_gateway)
hyps_fuzz_target(kserve hyps_gateway)
hyps_fuzz_target(camera hyps_gateway)
hyps_fuzz_target(mjpeg hyps_image)
hyps_fuzz_target(seal hyps_seal hyps_certs fmt::fmt GTest::gmock)

add_executable(fuzz_seeds seeds.cpp ../unit/image/pictures.cpp ../unit/partition/graphs.cpp)
target_link_libraries(fuzz_seeds PRIVATE
  hyps_messaging hyps_partition hyps_onnx hyps_npz hyps_image jpeg png webp z GTest::gtest)
add_dependencies(fuzz_targets fuzz_seeds)

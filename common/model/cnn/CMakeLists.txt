hyps_component(cnn COMPUTES USES base)

# The operator table: ops/max_pool.cpp defines `Operator hyps::cnn::ops::max_pool()`.
file(GLOB operator_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/ops/*.cpp)
foreach(file ${operator_files})
  get_filename_component(function ${file} NAME_WE)
  string(APPEND OPERATOR_DECLARATIONS "Operator ${function}();\n")
  string(APPEND OPERATOR_CALLS "      ops::${function}(),\n")
endforeach()
configure_file(registry.cpp.in ${CMAKE_CURRENT_BINARY_DIR}/registry.cpp @ONLY)
target_sources(hyps_cnn PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/registry.cpp)

target_precompile_headers(hyps_cnn PRIVATE <common/model/cnn/operator.hpp>)

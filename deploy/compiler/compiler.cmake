# Chooses each target's compiler, and how many compilers run at once. README.md explains the choices.

# A compiler takes up to 1.1 GB, and the system keeps 400 MB.
cmake_host_system_information(RESULT megabytes QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR compilers "(${megabytes} - 400) / 1130")
if(compilers LESS 1)
  set(compilers 1)
endif()
set_property(GLOBAL PROPERTY JOB_POOLS compiling=${compilers})
set(CMAKE_JOB_POOL_COMPILE compiling)

# Debian 12 and 13 both have this version. Others have other warnings, and older ones cannot read g++ 16's library.
set(clang "")
find_program(HYPS_CLANG clang++-22)
if(HYPS_CLANG AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT CMAKE_CROSSCOMPILING)
  set(clang clang++-22)
endif()

# The warning options give -Wconversion the meaning that it has in g++.
set(clang_options -Wno-unknown-warning-option -Wno-sign-conversion -Wno-implicit-float-conversion
    -fpch-instantiate-templates "SHELL:-Xclang -fno-pch-timestamp")
# With these, -O1 inlines only tiny functions, and selects instructions as quickly as -O0 does.
set(clang_light_options "SHELL:-mllvm -inline-threshold=25" "SHELL:-mllvm -inlinehint-threshold=25" "SHELL:-mllvm -fast-isel")

find_program(HYPS_LLD ld.lld)
if(HYPS_DEV AND HYPS_LLD)
  add_link_options(-fuse-ld=lld)
endif()

# CMake has one compiler for a project, so a launcher replaces it.
function(hyps_launcher variable compiler)
  set(${variable} ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/by.sh ${compiler} ${CMAKE_CXX_COMPILER} ${CMAKE_CXX_COMPILER_LAUNCHER}
      PARENT_SCOPE)
endfunction()

# In the dev preset, this compiles a target with clang, at the optimisation level O0 or O1.
function(hyps_compile_quickly target level)
  if(NOT HYPS_DEV OR NOT clang)
    return()
  endif()
  hyps_launcher(launcher ${clang})
  set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "${launcher}" UNITY_BUILD_BATCH_SIZE 48)
  # clang's -Wshadow also reports names in the unit's other files. The package's build checks it with g++.
  target_compile_options(${target} PRIVATE -${level} ${clang_options} -Wno-shadow)
  if(level STREQUAL O1)
    target_compile_options(${target} PRIVATE ${clang_light_options})
  endif()

  set(header hyps_precompiled_${level})
  if(NOT TARGET ${header})
    file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/empty.cpp CONTENT "")
    add_library(${header} OBJECT ${CMAKE_BINARY_DIR}/empty.cpp)
    set_target_properties(${header} PROPERTIES CXX_COMPILER_LAUNCHER "${launcher}")
    target_compile_options(${header} PRIVATE -${level} ${clang_options})
    target_include_directories(${header} PRIVATE ${PROJECT_SOURCE_DIR})
    target_link_libraries(${header} PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
    target_precompile_headers(${header} PRIVATE <deploy/compiler/precompiled.hpp>)
  endif()
  target_precompile_headers(${target} REUSE_FROM ${header})
endfunction()

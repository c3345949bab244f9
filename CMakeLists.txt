# The packages and images for Raspberry Pis are built with the CMake and g++ of Debian 12 and 13.
cmake_minimum_required(VERSION 3.25...4.4)
project(hyps VERSION 0.8.0 LANGUAGES CXX)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(HYPS_SANITIZE "" CACHE STRING "Sanitizers to build with, as in -fsanitize=")
option(HYPS_SANITIZE_TESTS "Build the tests with them too, not only what is tested" ON)
option(HYPS_DEV "Optimise less, so that the programs compile sooner" OFF)
option(HYPS_TESTS "Build the tests" ON)
option(HYPS_BENCH "Build the benchmarks" ON)
set(HYPS_PACKAGE "" CACHE STRING "Make a Debian package for this release of Debian, 12 or 13")
option(HYPS_FUZZ "Build the fuzz targets, and all of hyps for them; needs clang" OFF)

# -O3 makes compiling a quarter longer: folders that compute ask for it (hyps_component, COMPUTES).
string(REPLACE "-O3" "-O2" CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")

# -Wno-restrict: false alarms on std::string in g++ 12 (GCC bug 105329).
add_compile_options(-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -Wno-restrict)
set(instrumented "")
if(HYPS_SANITIZE)
  # -Wno-error: instrumented code makes g++ 12 warn of what is not there; the release build has checked the same.
  set(instrumented -UNDEBUG -O1 -g1 -Wno-error
      -fsanitize=${HYPS_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${HYPS_SANITIZE})
  if(HYPS_SANITIZE_TESTS)
    add_compile_options(${instrumented})
  endif()
endif()

if(HYPS_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link -Wno-unknown-warning-option)
endif()

find_package(Threads REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(yaml-cpp REQUIRED)
find_package(nlohmann_json REQUIRED)

include(deploy/compiler/compiler.cmake)

# One folder of common/ is one library `hyps_<folder>`, built from every .cpp below it, except in folders that are
# libraries themselves.
#   COMPUTES  it walks through maps and pictures
#   HOT       the dev preset optimises it too, because it runs often or its results are voted on
#   USES      the hyps libraries its public headers need
#   LINKS     third-party libraries; PRIVATE, so nobody else can include them
function(hyps_component name)
  cmake_parse_arguments(ARG "COMPUTES;HOT" "" "USES;LINKS" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
  file(GLOB nested ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
  foreach(library ${nested})
    get_filename_component(folder ${library} DIRECTORY)
    file(GLOB_RECURSE theirs ${folder}/*.cpp)
    list(REMOVE_ITEM sources ${theirs})
  endforeach()
  list(TRANSFORM ARG_USES PREPEND hyps_)
  if(sources)
    add_library(hyps_${name} STATIC ${sources})
    target_include_directories(hyps_${name} PUBLIC ${PROJECT_SOURCE_DIR})
    target_link_libraries(hyps_${name} PUBLIC ${ARG_USES} PRIVATE ${ARG_LINKS})
    target_compile_options(hyps_${name} PRIVATE ${instrumented})
    if(ARG_COMPUTES)
      target_compile_options(hyps_${name} PRIVATE $<$<CONFIG:Release>:-O3>)
    elseif(NOT ARG_HOT)
      hyps_compile_quickly(hyps_${name} O0)
    elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64) # On ARM, the compilers round differently.
      hyps_compile_quickly(hyps_${name} O1)
    endif()
  else()
    add_library(hyps_${name} INTERFACE)
    target_include_directories(hyps_${name} INTERFACE ${PROJECT_SOURCE_DIR})
    target_link_libraries(hyps_${name} INTERFACE ${ARG_USES} ${ARG_LINKS})
  endif()
endfunction()

add_custom_target(programs)

# A program: main.cpp of this folder over the folder's library `hyps_<folder>`.
function(hyps_program name)
  cmake_parse_arguments(ARG "" "" "USES;LINKS" ${ARGN})
  list(TRANSFORM ARG_USES PREPEND hyps_)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
    add_executable(${name} main.cpp)
    target_link_libraries(${name} PRIVATE ${ARG_USES} ${ARG_LINKS})
    hyps_compile_quickly(${name} O0)
    add_dependencies(programs ${name})
    install(TARGETS ${name})
  endif()
endfunction()

# The cluster's page for browsers stands beside the programs, here as where they are installed.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/share/hyps)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/page/www ${CMAKE_BINARY_DIR}/share/hyps/page SYMBOLIC)
install(DIRECTORY page/www/ DESTINATION share/hyps/page)

# What the programs are made of, with licences.
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/hyps.spdx VERBATIM
  COMMAND bash -c "\"$0\" \"$1\" >\"$2\"" ${PROJECT_SOURCE_DIR}/deploy/spdx.sh ${PROJECT_VERSION} ${CMAKE_BINARY_DIR}/hyps.spdx
  DEPENDS deploy/spdx.sh deploy/install.sh page/www/licenses.txt)
add_custom_target(spdx ALL DEPENDS ${CMAKE_BINARY_DIR}/hyps.spdx)
install(FILES ${CMAKE_BINARY_DIR}/hyps.spdx DESTINATION share/hyps)

add_subdirectory(common)
add_subdirectory(services)
if(HYPS_TESTS OR HYPS_BENCH)
  enable_testing()
  add_subdirectory(tests)
endif()
if(HYPS_FUZZ)
  add_subdirectory(tests/fuzz)
endif()
if(HYPS_PACKAGE)
  add_subdirectory(deploy/package)
endif()

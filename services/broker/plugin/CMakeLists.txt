# A shared library cannot link the static ones, so it compiles the few files that it needs.
file(GLOB sources CONFIGURE_DEPENDS *.cpp ../*.cpp)
foreach(file base/descriptor base/digest base/encoding base/file base/ids base/json base/json_reader base/random
        cluster/messaging/access cluster/messaging/input_feed cluster/messaging/topics cluster/security/envelope cluster/security/pseudonym cluster/security/secret_box
        cluster/security/certs cluster/security/policy cluster/security/secure_digest cluster/transport/bus cluster/transport/mosquitto_properties
        vision/image/identity vision/image/payload vision/image/signatures)
  list(APPEND sources ${PROJECT_SOURCE_DIR}/common/${file}.cpp)
endforeach()
add_library(hyps-broker MODULE ${sources})
set_target_properties(hyps-broker PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
                      CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON UNITY_BUILD_BATCH_SIZE 0)
set_source_files_properties(released.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON) # It defines free().
target_include_directories(hyps-broker PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(hyps-broker PRIVATE crypto fmt::fmt mosquitto nlohmann_json::nlohmann_json)
# Mosquitto has no sanitizer's runtime, and a wrapper that starts it lacks its functions.
target_compile_options(hyps-broker PRIVATE -fno-sanitize=all)
target_link_options(hyps-broker PRIVATE -fno-sanitize=all LINKER:-z,lazy)
add_dependencies(programs hyps-broker)
if(HYPS_PACKAGE)
  install(TARGETS hyps-broker DESTINATION lib/hyps)
else()
  install(TARGETS hyps-broker DESTINATION bin)
endif()

# Each folder of tests/unit (contract, conformance, integration, sim) with .cpp files is one
# GoogleTest program named <kind>_<folder>. A folder's `uses.txt` names the libraries it links.
find_package(GTest REQUIRED)
include(GoogleTest)

# The in-memory bus has threads, so it is built like the product: by the same compiler, and with its sanitizers.
add_library(hyps_test_bus STATIC support/memory_bus.cpp support/memory_pulse.cpp)
target_compile_options(hyps_test_bus PRIVATE ${instrumented})
target_link_libraries(hyps_test_bus PUBLIC hyps_transport)

# The tests themselves are not optimised, so that they compile quickly.
set(compile_fast -O1)
if(NOT DEFINED HYPS_TEST_COMPILER AND NOT (HYPS_SANITIZE AND HYPS_SANITIZE_TESTS))
  set(HYPS_TEST_COMPILER ${clang}) # not cached: sanitizers may be asked for later
endif()
if(HYPS_TEST_COMPILER)
  hyps_launcher(CMAKE_CXX_COMPILER_LAUNCHER ${HYPS_TEST_COMPILER})
  set(compile_fast -O0)
  add_compile_options(${clang_options})
endif()

function(hyps_test_programs kind)
  if(HYPS_TEST_COMPILER)
    set(CMAKE_UNITY_BUILD_BATCH_SIZE 32) # Larger units repeat fewer templates.
  endif()
  file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/${kind} ${kind}/*)
  foreach(folder ${folders})
    file(GLOB sources CONFIGURE_DEPENDS ${kind}/${folder}/*.cpp)
    if(NOT sources)
      continue()
    endif()
    set(program ${kind}_${folder})
    add_executable(${program} ${sources})
    file(STRINGS ${kind}/${folder}/uses.txt uses)
    string(REPLACE " " ";" uses "${uses}")
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${kind}/${folder}/uses.txt)
    target_link_libraries(${program} PRIVATE ${uses} hyps_test_paths hyps_test_main fmt::fmt)
    # The linker keeps the first copy of each template. These libraries would be slow with a test's unoptimised copies.
    foreach(library hyps_hub hyps_planning hyps_partition)
      if(HYPS_DEV AND library IN_LIST uses)
        target_link_options(${program} PRIVATE LINKER:--whole-archive,$<TARGET_FILE:${library}>,--no-whole-archive)
      endif()
    endforeach()
    if(kind MATCHES "^(integration|chaos)$")
      target_link_libraries(${program} PRIVATE hyps_test_client)
    endif()
    target_compile_options(${program} PRIVATE ${compile_fast})
    if(kind STREQUAL sim)
      target_compile_options(${program} PRIVATE -O1) # whole clusters of simulated workers
      if(HYPS_TEST_COMPILER)
        target_compile_options(${program} PRIVATE ${clang_light_options})
      endif()
      set_target_properties(${program} PROPERTIES UNITY_BUILD_BATCH_SIZE 10) # clang optimises many at once slowly
    elseif(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
      target_precompile_headers(${program} REUSE_FROM hyps_test_client)
    endif()
    # The longest test begins first: none should be running alone at the end.
    set(cost 0)
    set(processors 1)
    set(timeout 600)
    set(filter *)
    if(program STREQUAL chaos_soak)
      set(cost 1000)
      set(processors 2) # It sends images at a fixed rate, however busy the machine is.
    elseif(program STREQUAL unit_engine)
      set(timeout 1200) # One test repeats all others, with the CPU time that the tests of real processes leave.
    elseif(program STREQUAL integration_cli)
      # Each of its commands quantises a detector, which takes a third of a command's timeout on a slow core.
      set(alone SpeedOptions.FastGivesEachImageItsOwnShape*)
      set(filter *-${alone})
      gtest_discover_tests(${program} DISCOVERY_MODE PRE_TEST TEST_PREFIX ${program}. TEST_FILTER ${alone}
                           PROPERTIES LABELS ${kind} TIMEOUT ${timeout} RUN_SERIAL ON)
    endif()
    gtest_discover_tests(${program} DISCOVERY_MODE PRE_TEST TEST_PREFIX ${program}. TEST_FILTER ${filter}
                         PROPERTIES LABELS ${kind} TIMEOUT ${timeout} COST ${cost} PROCESSORS ${processors})
    add_dependencies(${kind}_tests ${program})
  endforeach()
endfunction()

add_library(hyps_test_main STATIC support/main/main.cpp)
target_compile_options(hyps_test_main PRIVATE ${compile_fast})
target_link_libraries(hyps_test_main PUBLIC GTest::gmock)
add_library(hyps_test_paths STATIC support/paths/paths.cpp)
target_include_directories(hyps_test_paths PUBLIC ${PROJECT_SOURCE_DIR})
target_compile_definitions(hyps_test_paths PRIVATE
  HYPS_SOURCE_DIR="${PROJECT_SOURCE_DIR}" HYPS_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
# It replaces `operator new` in the programs that link it.
add_library(hyps_test_allocations STATIC support/allocations/allocations.cpp)
target_include_directories(hyps_test_allocations PUBLIC ${PROJECT_SOURCE_DIR})
# The user of a cluster, for what starts one.
add_library(hyps_test_client STATIC support/client.cpp)
target_compile_options(hyps_test_client PRIVATE ${compile_fast})
target_link_libraries(hyps_test_client PUBLIC hyps_messaging hyps_protocol GTest::gmock fmt::fmt nlohmann_json::nlohmann_json)
# They take longer to read than most tests to compile.
target_precompile_headers(hyps_test_client PRIVATE <tests/support/precompiled.hpp>)

# Preloaded into processes whose clock jumps or whose disk fails.
add_library(hyps_faults MODULE support/faults/faults.cpp)
target_link_libraries(hyps_faults PRIVATE ${CMAKE_DL_LIBS})

if(HYPS_TESTS)
  foreach(kind unit contract sim conformance integration chaos)
    add_custom_target(${kind}_tests)
    hyps_test_programs(${kind})
  endforeach()
  foreach(shared client_bus describe input_queue network process voter_process)
    target_sources(sim_scenarios PRIVATE sim/cluster/${shared}.cpp)
  endforeach()
  add_subdirectory(system)
  # The second shard holds a test that fails if its child process inherits the shard.
  add_test(NAME shards COMMAND contract_store --gtest_filter=RocksDb.ReopensWithEverything:RocksDb.SyncedBatches*)
  set_tests_properties(shards PROPERTIES LABELS contract ENVIRONMENT "GTEST_TOTAL_SHARDS=2;GTEST_SHARD_INDEX=1")
  add_test(NAME material COMMAND /usr/bin/python3 -B -m unittest download_test
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/material)
  add_test(NAME python COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/python/run.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(python PROPERTIES LABELS integration SKIP_RETURN_CODE 77 TIMEOUT 600)
  add_test(NAME tasks COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tasks/run.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME tasks_preprocessing COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tasks/preprocessing.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME tasks_layouts COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tasks/layouts.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME tasks_search COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tasks/search.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME tasks_large COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tasks/large.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(tasks tasks_preprocessing tasks_layouts tasks_search tasks_large PROPERTIES LABELS integration TIMEOUT 600)
  foreach(part backup subscribe delivery weights update checkpoints folder users_files formats failures incidents revisions background)
    add_test(NAME recovery_${part} COMMAND /usr/bin/python3 -B -m unittest ${part}_test
             WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/recovery)
    set_tests_properties(recovery_${part} PROPERTIES LABELS chaos COST 300 TIMEOUT 900
                         ENVIRONMENT HYPS_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endforeach()
  set_tests_properties(recovery_background PROPERTIES TIMEOUT 2400)  # With --all, it waits for the default period.
  add_test(NAME docs COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/run.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(docs PROPERTIES LABELS integration COST 500 TIMEOUT 900)
  add_test(NAME architecture COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/architecture.py)
  add_test(NAME sim_bugs COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/sim/bite.sh --check)
  add_test(NAME cluster_plan COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/cluster/plan_test.py)
  add_test(NAME cluster_text COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/cluster/text_test.py)
  add_test(NAME purge COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package/purge_test.py)
  add_test(NAME cross COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package/cross_test.py)
  add_test(NAME compiler COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package/compiler_test.py)
  add_test(NAME install_script COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package/install_test.py)
  set_tests_properties(architecture sim_bugs PROPERTIES LABELS unit)
  set_tests_properties(cluster_plan cluster_text purge cross compiler install_script material PROPERTIES LABELS integration)
  add_test(NAME k3s COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/k3s/run.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME units COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package/units.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME compose COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package/compose.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME websockets COMMAND /usr/bin/python3 -B -m unittest websockets_test
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/package)
  set_tests_properties(websockets PROPERTIES ENVIRONMENT HYPS_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_test(NAME skips COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/skips/report_test.sh)
  add_test(NAME tidy COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint/tidy_test.py)
  set_tests_properties(compose k3s skips tidy units websockets PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
endif()
# Not to be compiled together: files that repeat each other's names.
if(HYPS_TESTS)
  set_target_properties(contract_bus PROPERTIES UNITY_BUILD OFF)
endif()
if(TARGET chaos_scenarios)
  target_compile_definitions(chaos_scenarios PRIVATE HYPS_FAULTS_LIBRARY="$<TARGET_FILE:hyps_faults>")
  add_dependencies(chaos_scenarios hyps_faults)
endif()
if(HYPS_BENCH AND EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/bench/CMakeLists.txt)
  add_subdirectory(bench EXCLUDE_FROM_ALL) # target `benches`
endif()
if(HYPS_TEST_COMPILER AND NOT HYPS_FUZZ)
  add_subdirectory(fuzz EXCLUDE_FROM_ALL) # target `fuzz_targets`
endif()

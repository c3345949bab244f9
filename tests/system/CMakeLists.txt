# These tests need only the programs and hyps_faults. They have a folder of their own, so that ctest can run them
# while the other tests compile.

# The command runs in FOLDER below tests/. The tests with the most SECONDS begin first.
function(hyps_system_test name folder seconds)
  add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/tests/${folder})
  string(REGEX REPLACE "_.*" "" label ${name})
  set_tests_properties(${name} PROPERTIES LABELS ${label} COST ${seconds} TIMEOUT 900 SKIP_RETURN_CODE 77
                       ENVIRONMENT HYPS_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endfunction()

function(hyps_gateway_tests seconds)
  foreach(part ${ARGN})
    hyps_system_test(gateway_${part} gateway ${seconds} /usr/bin/python3 -B -m unittest ${part}_test)
  endforeach()
endfunction()

# tests/run.sh runs these, and .ci/run all others.
foreach(cases publish_test stream_test.Stream corrupt_test)
  string(REGEX REPLACE "_.*" "" part ${cases})
  hyps_system_test(recovery_${part} recovery 100 /usr/bin/python3 -B -m unittest ${cases})
  set_tests_properties(recovery_${part} PROPERTIES LABELS main)
endforeach()

hyps_system_test(recovery_fast recovery 100 /usr/bin/python3 -B -m unittest stream_test.Fast)
hyps_system_test(released . 450 bash released.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
hyps_system_test(e2e e2e 400 bash run.sh)
hyps_system_test(page page 250 bash run.sh)
hyps_system_test(pretrained pretrained 40 /usr/bin/python3 -B -m unittest networks_test proportions_test processors_test download_test search_test)
hyps_system_test(failover_operation failover 230 /usr/bin/python3 -B operation_test.py)
hyps_system_test(failover_dashboard failover 50 /usr/bin/python3 -B dashboard_test.py)
hyps_system_test(failover_install failover 50 /usr/bin/python3 -B install_test.py)
hyps_system_test(failover_plain failover 100 /usr/bin/python3 -B power_cuts.py --quick
                 first_machine floating_address follower)
hyps_system_test(failover_large failover 30 /usr/bin/python3 -B power_cuts.py --quick large_images)
hyps_system_test(failover_history failover 160 /usr/bin/python3 -B run.py
                 wipe_leader unplug_leader delay_commit cut_all_power kill_leader_during_deployment
                 pause_leaders_broker fill_leaders_disk pause_leaders_etcd pause_leaders_voter stall_leaders_disk)
hyps_gateway_tests(200 camera permissions recheck)
hyps_gateway_tests(100 accelerator access closed dashboard events everyday http overload pipeline privacy redelivery secured)
hyps_gateway_tests(50 children counts limits manager monitor names notifications path ports sensor setup status versions windows zmq)

set_tests_properties(released PROPERTIES TIMEOUT 1200)
# These download packages.
set_tests_properties(e2e page PROPERTIES TIMEOUT 3600)
set_tests_properties(released PROPERTIES RESOURCE_LOCK default_ports)
# Containers change this machine's network addresses, and Chromium then aborts the requests of a loading page.
set_tests_properties(e2e PROPERTIES RESOURCE_LOCK network_addresses)
set_tests_properties(page PROPERTIES RESOURCE_LOCK "default_ports;network_addresses")
# Most of these tests mainly wait. This one keeps a processor busy, so fewer others run beside it.
set_tests_properties(gateway_permissions PROPERTIES PROCESSORS 2)
# Each of its busy processes has its own session. Linux shares the CPU equally among sessions (autogroup),
# so a test beside it would get too little to meet the programs' timeouts.
set_tests_properties(failover_history PROPERTIES RUN_SERIAL ON)
# Its hub must sync 8 MB per second, and may never be a second behind.
set_tests_properties(failover_large PROPERTIES RUN_SERIAL ON)

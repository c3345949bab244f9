# Compiles for a 64-bit Raspberry Pi on another machine: cmake --preset arm64.
set(architecture arm64)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
include(${CMAKE_CURRENT_LIST_DIR}/sysroot.cmake)

find_program(HYPS_QEMU NAMES qemu-aarch64-static qemu-aarch64)
if(HYPS_QEMU)
  set(CMAKE_CROSSCOMPILING_EMULATOR ${HYPS_QEMU} -L ${HYPS_ROOT} -cpu cortex-a72)
endif()

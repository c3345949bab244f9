# Compiles for a PC with the sysroot's release of Debian.
set(architecture amd64)
set(CMAKE_SYSTEM_PROCESSOR x86_64)
include(${CMAKE_CURRENT_LIST_DIR}/sysroot.cmake)

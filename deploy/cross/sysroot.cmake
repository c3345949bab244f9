# The common part of arm64.cmake and amd64.cmake.
# HYPS_ROOT is a sysroot from deploy/cross/root.sh. With "/", this machine's own compiler and libraries are used.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_LIBRARY_ARCHITECTURE ${CMAKE_SYSTEM_PROCESSOR}-linux-gnu)

get_filename_component(root ${CMAKE_CURRENT_LIST_DIR}/../../build/sysroot-${architecture}-12 ABSOLUTE)
if(DEFINED ENV{HYPS_ROOT})
  set(root $ENV{HYPS_ROOT})
endif()
set(HYPS_ROOT ${root} CACHE PATH "Debian's libraries and headers for the target")
if(NOT EXISTS ${HYPS_ROOT}/usr/include)
  message(FATAL_ERROR "${HYPS_ROOT} holds no libraries for ${architecture}: run deploy/cross/root.sh, or set HYPS_ROOT")
endif()
set(CMAKE_TRY_COMPILE_PLATFORM_VARIABLES HYPS_ROOT)
find_program(CMAKE_CXX_COMPILER ${CMAKE_LIBRARY_ARCHITECTURE}-g++ HINTS ${HYPS_ROOT}/tools/usr/bin REQUIRED)

if(NOT HYPS_ROOT STREQUAL "/")
  set(CMAKE_SYSROOT ${HYPS_ROOT})
  # Programs that run while compiling are this machine's, everything else is the root's.
  set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
  set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
  set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
  set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
  set(HYPS_FONT ${HYPS_ROOT}/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf)
endif()

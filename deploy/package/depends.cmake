# CPack runs this to add the packages of the programs' libraries to the dependencies. It reads the sysroot's
# `shlibs` files, because dpkg-shlibdeps knows only the packages that are installed on this machine.
file(GLOB files ${CPACK_HYPS_SYSROOT}/var/lib/dpkg/info/*.shlibs)
set(known "\n")
foreach(file ${files})
  file(READ ${file} text)
  string(APPEND known "${text}")
endforeach()

execute_process(COMMAND ${CPACK_READELF_EXECUTABLE} --dynamic ${CPACK_HYPS_PROGRAMS}
                OUTPUT_VARIABLE headers COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL "\\(NEEDED\\)[^\n]*" lines "${headers}")
set(packages "")
foreach(line ${lines})
  string(REGEX REPLACE ".*\\[(.*)\\.so\\.(.*)\\]" "\\1 \\2" library "${line}")
  string(REPLACE "+" "[+]" library "${library}")
  if(NOT known MATCHES "\n${library} ([^\n]+)")
    message(FATAL_ERROR "No package provides ${line}")
  endif()
  list(APPEND packages "${CMAKE_MATCH_1}")
endforeach()
list(REMOVE_DUPLICATES packages)
list(JOIN packages ", " packages)
string(APPEND CPACK_DEBIAN_PACKAGE_DEPENDS ", ${packages}")

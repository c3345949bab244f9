# They compute little: what sanitizers see of them compiles in two thirds of the time so.
list(TRANSFORM instrumented REPLACE "^-O1$" "-O0")
foreach(service broker control hub manager group worker voter gateway cli)
  add_subdirectory(${service})
endforeach()

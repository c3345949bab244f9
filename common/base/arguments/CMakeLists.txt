find_package(CLI11 REQUIRED)
hyps_component(arguments USES base LINKS CLI11::CLI11 fmt::fmt)
# A command line is read once, and CLI11 compiles a third faster so.
if(NOT HYPS_DEV)
  target_compile_options(hyps_arguments PRIVATE -O1)
endif()

find_package(CLI11 REQUIRED)
hyps_component(arguments LINKS CLI11::CLI11)
# A command line is read once, and CLI11 compiles a third faster so.
if(NOT HYPS_DEV)
  target_compile_options(hyps_arguments PRIVATE -O1)
endif()

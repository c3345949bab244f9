# From the Debian packages libstb-dev and fonts-dejavu-core. Both are needed only to build.
find_file(HYPS_FONT DejaVuSans.ttf PATHS /usr/share/fonts/truetype/dejavu NO_CMAKE_FIND_ROOT_PATH REQUIRED)
hyps_component(drawing USES base types image)
target_compile_definitions(hyps_drawing PRIVATE HYPS_FONT="${HYPS_FONT}")

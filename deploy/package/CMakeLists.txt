# The Debian package: deploy/package.sh configures with HYPS_PACKAGE=12 or 13, the release it is for.
set(programs hyps hyps-gateway hyps-hub hyps-manager hyps-voter hyps-worker)
set(HYPS_UNITS ${CMAKE_CURRENT_BINARY_DIR}/units)
include(units.cmake)
install(DIRECTORY ${HYPS_UNITS}/ DESTINATION /usr/lib/systemd/system)

# Debian's own Mosquitto has port 1883 of 127.0.0.1.
# postinst copies this file to /etc/hyps once. As a conffile, each change would make dpkg offer to discard the user's edits.
file(READ ${PROJECT_SOURCE_DIR}/deploy/mosquitto.conf mosquitto)
string(REPLACE "listener 1883" "listener 1884" mosquitto "${mosquitto}")
string(REPLACE "/usr/local/share" "/usr/share" mosquitto "${mosquitto}")
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/mosquitto.conf "${mosquitto}")
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/mosquitto.conf DESTINATION /usr/share/hyps)
install(DIRECTORY DESTINATION /etc/hyps)
install(PROGRAMS broker floating-address DESTINATION /usr/lib/hyps)

set(models ${PROJECT_SOURCE_DIR}/models)
install(FILES ${models}/shapes.onnx ${models}/shapes.yaml ${models}/shapes.labels.txt
              ${models}/traffic.onnx ${models}/traffic.yaml ${models}/traffic.labels.txt
              ${models}/traffic.mp4 ${models}/traffic.events.json
        DESTINATION /usr/share/hyps/models)
install(FILES ${models}/networks.txt ${models}/sources.txt ${models}/yolox-nano.yaml ${models}/yolox-nano.labels.txt
              ${models}/mobilenetv2.yaml ${models}/vgg16.yaml
        DESTINATION /usr/share/hyps/models)
install(PROGRAMS ${models}/fetch.sh DESTINATION /usr/share/hyps/models)
install(DIRECTORY ${models}/images DESTINATION /usr/share/hyps/models)
install(FILES ../home-assistant/notify.yaml DESTINATION /usr/share/hyps/home-assistant)
install(FILES completion DESTINATION /usr/share/bash-completion/completions RENAME hyps)
install(FILES hyps.1 DESTINATION /usr/share/man/man1)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION /usr/share/doc/hyps RENAME copyright)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME hyps)
set(CPACK_PACKAGE_CONTACT "the authors of hyps <hyps@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "run vision models on a handful of small devices")
set(CPACK_SET_DESTDIR ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEBIAN_PACKAGE_VERSION ${PROJECT_VERSION}+deb${HYPS_PACKAGE})
set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE amd64)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE arm64)
endif()
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION science)
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/depends.cmake)
set(CPACK_HYPS_SYSROOT ${CMAKE_SYSROOT})
list(TRANSFORM programs PREPEND ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/ OUTPUT_VARIABLE CPACK_HYPS_PROGRAMS)
# The programs load libcurl only when they need it, so depends.cmake does not find it. Debian 13's libcurl4t64 provides this name.
set(CPACK_DEBIAN_PACKAGE_DEPENDS "mosquitto, passwd, util-linux, iproute2, procps, sentencepiece, libcurl4 (>= 7.88)")
# For `hyps deploy NAME`; and for pictures of iPhones, whose decoder Debian 13 has by itself.
# libnss-mdns lets workers join HOST.local. The manual's examples use mosquitto-clients.
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "curl, ca-certificates, libheif-plugin-libde265, libnss-mdns, mosquitto-clients")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "ffmpeg, etcd-server, keepalived")
set(scripts ${CMAKE_CURRENT_SOURCE_DIR})
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${scripts}/postinst ${scripts}/prerm ${scripts}/postrm)
include(CPack)

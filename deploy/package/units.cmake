# Writes the services' units into ${HYPS_UNITS}; also by itself: cmake -DHYPS_UNITS=FOLDER -P units.cmake
foreach(service broker hub manager voter worker gateway)
  set(command "/usr/bin/hyps-${service} --config /etc/hyps/${service}.yaml")
  set(before_reload "")
  set(needs network-online.target)
  if(service STREQUAL broker)
    set(before_reload "ExecReload=/usr/lib/hyps/broker --assemble")
    set(command /usr/lib/hyps/broker)
  endif()
  set(hidden "")
  if(service STREQUAL broker)
    set(hidden "-/etc/hyps/certs/hub -/etc/hyps/certs/manager -/etc/hyps/certs/voter -/etc/hyps/certs/gateway -/etc/hyps/gateway -/etc/hyps/certs/operator -/etc/hyps/store.key -/var/lib/hyps/hub")
  endif()
  set(only_written_code yes)
  set(other_processes invisible)
  set(cpu_weight 2000)
  if(service STREQUAL worker)
    set(cpu_weight 100)
    set(other_processes default)
    set(only_written_code no)
  endif()
  set(access [[
User=hyps
StateDirectory=hyps
StateDirectoryMode=0750
WorkingDirectory=/var/lib/hyps
# It writes below /var/lib/hyps, and where somebody has mounted another disk for its data.
ReadWritePaths=-/media -/mnt -/srv
PrivateDevices=yes]])
  if(service STREQUAL gateway)
    set(access [[
# ffmpeg parses untrusted video. As the user hyps, it could reach hidden files through /proc.
User=hyps-gateway
SupplementaryGroups=video
CacheDirectory=hyps-gateway
CacheDirectoryMode=0700
# A deployment from the dashboard that runs out of memory must not stop the cameras.
OOMPolicy=continue
DevicePolicy=closed
DeviceAllow=char-video4linux rw
TemporaryFileSystem=/etc/hyps:ro
BindReadOnlyPaths=/etc/hyps/gateway.yaml -/etc/hyps/gateway -/etc/hyps/certs/gateway -/etc/hyps/certs/broker]])
    set(cpu_weight 400)
    set(hidden "-/var/lib/hyps -/media -/mnt -/srv")
    set(only_written_code no)
    # DeviceAllow ignores a class of devices whose driver is not loaded yet.
    string(APPEND needs " modprobe@videodev.service")
  endif()
  configure_file(${CMAKE_CURRENT_LIST_DIR}/service.in ${HYPS_UNITS}/hyps-${service}.service @ONLY)
endforeach()
file(COPY ${CMAKE_CURRENT_LIST_DIR}/hyps-join.service DESTINATION ${HYPS_UNITS})

find_package(OpenSSL REQUIRED COMPONENTS Crypto)
hyps_component(store HOT USES base compression LINKS rocksdb OpenSSL::Crypto fmt::fmt)
# Nobody of ours calls it, so the linker must be told that it is wanted.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  target_link_options(hyps_store INTERFACE LINKER:--undefined=_ZN7rocksdb6crc32c6ExtendEjPKcm)
endif()

hyps_component(compression USES base LINKS zstd)

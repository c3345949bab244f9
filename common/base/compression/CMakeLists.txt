hyps_component(compression HOT USES base LINKS zstd)

hyps_component(types HOT USES base LINKS nlohmann_json::nlohmann_json)
# Fused multiply-add would make results depend on the processor, and replicas compare them byte for byte.
target_compile_options(hyps_types PUBLIC -ffp-contract=off)

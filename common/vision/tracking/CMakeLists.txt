hyps_component(tracking USES base types)

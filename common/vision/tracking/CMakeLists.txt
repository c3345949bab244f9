hyps_component(tracking HOT USES base types)

hyps_component(service USES base messaging runtime LINKS fmt::fmt)

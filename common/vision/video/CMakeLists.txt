hyps_component(video HOT USES base image LINKS hyps_http ssl crypto fmt::fmt)

hyps_component(video HOT USES base image LINKS fmt::fmt)

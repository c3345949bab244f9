hyps_component(video USES base image LINKS fmt::fmt)

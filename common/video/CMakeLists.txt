hyps_component(video USES base LINKS fmt::fmt)

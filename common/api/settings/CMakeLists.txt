hyps_component(settings USES replies tracking video LINKS fmt::fmt)

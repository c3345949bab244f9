hyps_component(render USES base cnn partition planning LINKS fmt::fmt)

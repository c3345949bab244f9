hyps_component(zoo USES base cnn LINKS fmt::fmt)

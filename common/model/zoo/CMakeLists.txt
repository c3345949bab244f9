hyps_component(zoo COMPUTES USES base cnn LINKS fmt::fmt)

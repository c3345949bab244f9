hyps_component(planning USES base cnn protocol partition LINKS fmt::fmt)

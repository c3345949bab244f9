hyps_component(planning HOT USES base cnn protocol partition LINKS fmt::fmt)

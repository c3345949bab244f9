hyps_component(zoo HOT USES base cnn LINKS fmt::fmt)

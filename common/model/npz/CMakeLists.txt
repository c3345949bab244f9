hyps_component(npz USES base cnn LINKS zip fmt::fmt)

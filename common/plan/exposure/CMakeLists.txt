find_package(Eigen3 REQUIRED)
hyps_component(exposure COMPUTES USES base cnn LINKS Eigen3::Eigen fmt::fmt)

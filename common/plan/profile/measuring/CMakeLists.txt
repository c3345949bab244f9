find_package(Eigen3 REQUIRED)
hyps_component(profiler COMPUTES USES base cnn zoo engine profile LINKS Eigen3::Eigen fmt::fmt)

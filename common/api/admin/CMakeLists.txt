hyps_component(admin USES settings cnn client home_assistant LINKS hyps_answer hyps_partition hyps_security crypto fmt::fmt)

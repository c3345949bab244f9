hyps_component(http USES base LINKS ssl crypto Threads::Threads fmt::fmt ${CMAKE_DL_LIBS})

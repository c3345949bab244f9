hyps_component(messaging HOT USES base compression protocol runtime security transport LINKS fmt::fmt Threads::Threads)

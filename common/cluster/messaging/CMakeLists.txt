hyps_component(messaging USES base compression protocol runtime security transport LINKS fmt::fmt Threads::Threads)

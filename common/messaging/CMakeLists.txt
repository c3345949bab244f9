hyps_component(messaging USES base compression protocol runtime seal transport LINKS fmt::fmt Threads::Threads)

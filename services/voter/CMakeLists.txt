hyps_component(voter USES base protocol voting messaging runtime service LINKS fmt::fmt)
hyps_program(hyps-voter USES voter LINKS fmt::fmt)

hyps_component(base COMPUTES LINKS crypto utf8proc)

hyps_component(hub HOT USES base security http home_assistant webhook answer image regions protocol partition planning voting store messaging runtime service settings admin control
               LINKS prometheus-cpp-core nlohmann_json::nlohmann_json fmt::fmt)
target_compile_definitions(hyps_hub PRIVATE HYPS_VERSION="${PROJECT_VERSION}")
hyps_program(hyps-hub USES hub lowering LINKS fmt::fmt)

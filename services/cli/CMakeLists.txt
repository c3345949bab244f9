hyps_component(cli USES arguments base yaml security http cnn zoo protocol partition planning render onnx pretrained npz engine profile profiler image answer drawing bundle voting exposure messaging runtime
                        client home_assistant video tracking admin webhook service manager worker
               LINKS nlohmann_json::nlohmann_json yaml-cpp ssl crypto utf8proc fmt::fmt)
target_compile_definitions(hyps_cli PRIVATE HYPS_VERSION="${PROJECT_VERSION}")
hyps_program(hyps USES cli LINKS fmt::fmt)

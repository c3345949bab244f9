#include "common/model/onnx/foreign_formats.hpp"

namespace hyps::onnx {

Status refuse_lfs_pointer(std::string_view bytes) {
  if (!bytes.starts_with("version https://git-lfs")) return {};
  return invalid(
      "the file is only a pointer of Git LFS; install git-lfs, and run `git lfs pull` in its "
      "folder");
}

Status refuse_foreign_format(std::string_view bytes) {
  HYPS_CHECK(refuse_lfs_pointer(bytes));
  using namespace std::string_view_literals;
  // A zip archive ends with the names of its members.
  constexpr std::size_t kDirectoryBytes = std::size_t{1} << 20U;
  const auto zips = [&](std::string_view name) {
    return bytes.starts_with("PK\x03\x04") &&
           bytes.find(name, bytes.size() - std::min(bytes.size(), kDirectoryBytes)) != bytes.npos;
  };
  const auto has_at_4 = [&](std::string_view magic) {
    return bytes.size() >= 4 && bytes.substr(4).starts_with(magic);
  };
  if (bytes.starts_with("\x89HDF") || zips("model.weights.h5")) {
    return invalid(
        "this is a Keras model. Convert it to ONNX with `pip install keras tensorflow tf2onnx` and "
        "`python3 -c 'import keras; m = keras.saving.load_model(\"FILE\"); "
        "m(keras.ops.zeros((1, *m.input_shape[1:]))); m.export(\"model.onnx\", format=\"onnx\")'`");
  }
  if (has_at_4("TFL3")) {
    return invalid(
        "this is a TensorFlow Lite model. Convert it to ONNX with `pip install tensorflow tf2onnx` "
        "and `python3 -m tf2onnx.convert --tflite FILE --output model.onnx`");
  }
  if (zips("data.pkl") || bytes.starts_with("\x80\x02\x8a\x0a")) {
    return invalid(
        "this is a PyTorch file, which hyps never loads, because it can run code. Export the model "
        "with `torch.onnx.export(model.eval(), torch.zeros(1, 3, 224, 224), \"model.onnx\")`, or a "
        "YOLO with `yolo export model=FILE format=onnx`");
  }
  if (has_at_4("\0\0\0\0{"sv)) {
    return invalid(
        "this is a safetensors file, which holds only weights. Name the folder that has it as "
        "model.safetensors, beside its config.json");
  }
  return {};
}

}  // namespace hyps::onnx

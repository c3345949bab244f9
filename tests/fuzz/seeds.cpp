// fuzz_seeds FOLDER: writes what each fuzz target begins with into FOLDER/<target>.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <filesystem>

#include "common/base/encoding.hpp"
#include "common/base/file.hpp"
#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/model/cnn/npy.hpp"
#include "common/model/npz/npz.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/partition/partition.hpp"
#include "tests/fuzz/check.hpp"
#include "tests/support/scripted_server.hpp"
#include "tests/unit/image/format_files.hpp"
#include "tests/unit/image/pictures.hpp"
#include "tests/unit/partition/graphs.hpp"
#include "tests/unit/protocol/samples.hpp"

namespace hyps::fuzz {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kGraphs = 6;
constexpr std::size_t kMostOfAModel = 4096;

class Corpus {
 public:
  Corpus(const fs::path& root, const char* target) : folder_(root / target) {
    fs::create_directories(folder_);
  }
  void add(std::string_view bytes) {
    const auto file = folder_ / ("seed" + std::to_string(++count_));
    require(write_file(file, bytes).ok(), "cannot write " + file.string());
  }

 private:
  fs::path folder_;
  int count_ = 0;
};

void add_messages(Corpus corpus) {
  std::vector<Blob> frames;
  for (const auto& message : protocol::test::samples()) {
    frames.push_back(protocol::encode(message));
    corpus.add(frames.back().text());
  }
  for (const Blob& packet : bus::pack(std::move(frames))) corpus.add(packet.text());
}

// Any bytes are a history of chunks.
void add_streams(Corpus corpus) {
  Random random(1);
  for (int i = 0; i < 8; ++i) {
    std::string bytes(200, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.next());
    corpus.add(bytes);
  }
}

void add_plans(Corpus corpus) {
  for (std::uint64_t seed = 0; seed < kGraphs; ++seed) {
    partition::Request request;
    request.model_name = "net";
    request.min_partitions = static_cast<int>(seed);
    const auto plan = partition::make_plan(partition::testing::random_graph(seed), request);
    if (plan.ok()) corpus.add(partition::to_json(*plan));
  }
}

void add_configurations(Corpus corpus) {
  corpus.add("# all kinds\ntext: \"a: b\"\nflag: true\ncount: 7\nsize: 64M\nchoice: two\n");
  corpus.add("{text: 'x', flag: false, broker_host: ::1, broker_port: 1883}");
  corpus.add("a: &x [1, {b: 2}]\nc: *x\n---\n- |\n  block\n");
}

void add_networks(Corpus corpus) {
  const TemporaryFolder folder;
  const auto file = folder.path() / "model.onnx";
  for (std::uint64_t seed = 0; seed < kGraphs; ++seed) {
    require(onnx::save(partition::testing::random_graph(seed), file).ok(), "cannot save");
    corpus.add(read_file(file, 1 << 20).value().text());
  }
}

// Of each operator, as ONNX tests it.
void add_operators(Corpus corpus) {
  const fs::path cases = "/usr/share/libonnx-testdata/data/node";
  if (!fs::exists(cases)) return;
  for (const auto& entry : fs::directory_iterator(cases)) {
    const auto model = read_file(entry.path() / "model.onnx", kMostOfAModel);
    if (model.ok()) corpus.add(model->text());
  }
}

// Archives of the `input` target's two inputs, right and wrong, stored as NumPy does.
void add_archives(Corpus corpus) {
  const auto image = cnn::Tensor::floats({1, 3, 8, 8}, std::vector<float>(192, 0.5F));
  const auto size = cnn::Tensor::integers({1, 2}, {416, 608});
  for (const npz::Arrays& arrays :
       {npz::Arrays{{"image", image}, {"size", size}}, npz::Arrays{{"image", image}},
        npz::Arrays{{"size", size}, {"a/b", size}, {"c", size}}}) {
    corpus.add(npz::to_npz(arrays).value());
  }
}

// A DINOv2 with one layer, whose tokens have two channels.
void add_pretrained(Corpus corpus) {
  std::string header = "{";
  std::int64_t end = 0;
  const auto add = [&](const std::string& name, const cnn::Shape& shape) {
    const std::int64_t begin = std::exchange(end, end + 4 * cnn::element_count(shape));
    header += fmt::format(R"("{}":{{"dtype":"F32","shape":[{}],"data_offsets":[{},{}]}},)", name,
                          fmt::join(shape, ","), begin, end);
  };
  const auto add_layer = [&](const std::string& name, const cnn::Shape& shape) {
    add(name + ".weight", shape);
    add(name + ".bias", {2});
  };
  add("embeddings.cls_token", {1, 1, 2});
  add("embeddings.position_embeddings", {1, 2, 2});
  add_layer("embeddings.patch_embeddings.projection", {2, 3, 1, 1});
  const std::string at = "encoder.layer.0.";
  for (const char* name :
       {"attention.attention.query", "attention.attention.key", "attention.attention.value",
        "attention.output.dense", "mlp.fc1", "mlp.fc2"})
    add_layer(at + name, {2, 2});
  for (const std::string& name : {at + "norm1", at + "norm2", std::string("layernorm")})
    add_layer(name, {2});
  for (const char* name : {"layer_scale1.lambda1", "layer_scale2.lambda1"}) add(at + name, {2});
  header.back() = '}';
  std::string seed = R"({"architectures":["Dinov2Model"],"model_type":"dinov2","hidden_size":2,)"
                     R"("patch_size":1,"num_hidden_layers":1,"num_attention_heads":1})";
  seed += '\0';
  for (unsigned shift = 0; shift < 64; shift += 8)
    seed += static_cast<char>(header.size() >> shift);
  corpus.add(seed + header + std::string(static_cast<std::size_t>(end), '\0'));
}

void add_inputs(Corpus corpus) {
  using namespace image::testing;
  const image::Image picture = smooth(12, 10);
  for (const Jpeg kind : {Jpeg::progressive, Jpeg::gray, Jpeg::cmyk}) {
    corpus.add(jpeg_of(picture, kind));
  }
  for (const Png kind : {Png::gray_alpha, Png::gray1, Png::palette, Png::rgb16, Png::interlaced}) {
    corpus.add(png_of(picture, kind));
  }
  for (const std::string& file : {jpeg_of(picture, Jpeg::colour), png_of(picture, Png::rgb),
                                  webp_of(picture, false), webp_of(picture, true)}) {
    corpus.add(file);
    for (const int orientation : {3, 6}) {
      corpus.add(with_exif(file, exif_of(orientation, orientation == 3)));
    }
  }
  corpus.add(ppm_of(picture));
  for (const char* file : {"P1 2 2 1001", "P2 2 1 65535 7 4095", "P3 1 1 9 1 2 3", "P4 8 1 x",
                           "P5 1 1 4095 \1\1P5 1 1 255 x"})
    corpus.add(file);
  for (const int samples : {1, 3, 4}) {
    corpus.add(tiff_of(picture, {.compression = COMPRESSION_LZW, .samples = samples}));
    corpus.add(tiff_of(picture, {.samples = samples, .bits = 16, .strip_rows = 0}));
    corpus.add(tiff_of(picture, {.samples = samples, .bits = 32, .is_planar = true}));
  }
  corpus.add(tiff_of(picture, {.mode = "w8", .later_pages = {FILETYPE_REDUCEDIMAGE}}));
  corpus.add(tiff_of_jpegs(picture, 8, 8));
  corpus.add(tiff_row("twelve", 2, {.samples = 2, .bits = 12}));
  for (const int bits : {8, 24, 32}) corpus.add(bmp_of(picture, bits, 108));
  for (const int bits : {4, 8})
    corpus.add(bmp_of_runs({2, 7, 0, 3, 1, 2, 3, 0, 0, 2, 1, 1, 0, 1}, bits, 6, 2));
  corpus.add(gif_of({picture}, true, 1, 127));
  corpus.add(gif_of({picture, picture}));
  corpus.add(with_chunk(png_of_samples({0, 0, 4095, 4095}, 1, 2, 16, true), "sBIT", {12, 12}));
  const auto tensor = cnn::Tensor::floats({1, 3, 8, 8}, std::vector<float>(192, 0.5F));
  corpus.add(cnn::to_npy(tensor));
  corpus.add(onnx::to_tensor_proto(tensor, "image"));
  add_archives(std::move(corpus));
}

void add_specs(Corpus corpus) {
  corpus.add(R"({"keep": "newest", "replicas": 3, "then": ["b:car"], "fast": true, "stride": 32})");
  corpus.add(R"({"shapes": {"x": [1, 3]}, "constants": {"y": "input-1.npy"}})");
  corpus.add("detector: yolov8\n# hyps: validate outputs\n# hyps: probability by softmax\n");
}

void add_records(Corpus corpus) {
  corpus.add(
      from_hex("0100020000007731050000000000000000000010000000000400000001060000006176783531"
               "3205000000302e312e3008000000"));
  corpus.add(
      from_hex("011200000000000000000000000001000000030000006e657400000000000000000000000000"
               "00000000000000000000000c0000006e6574403062616463616665020000007b7d0000000000"
               "00000000000000"));
  corpus.add(R"({"name": "net", "plan": "net@1", "plan_json": "{}", "state": "waiting",)"
             R"("problem": "waits for workers", "wanted_objective": "latency", "options": {}})");
  corpus.add(R"({"accepted":1,"answer":"{}","askers":[],"error":"cancelled","finished":0,)"
             R"("image":"00000000000000050000000000000006","job":"j1","latency":0,"model":"net",)"
             R"("next_event":3,"partitions":4,"plan":"net@1","recoveries":2,"sequence":7,)"
             R"("state":"failed","stored":1,"votes":3,"timeline":[)"
             R"([1,1,0,"started","","w1",1.5,null,"taken from w2, "],)"
             R"([2,1,0,"vote","","w1",1.5,null,"w1, w2 agree; w3 differs"]]})");
}

void add_preprocessing(Corpus corpus) {
  corpus.add(image::to_yaml({}));
  corpus.add("resize: stretch\nsize: 0\nchannels: gray\nmean: 0.5\nscale: 1/127.5\n");
  corpus.add("resize: none\ncenter_crop: false\nlayout: nhwc\ndeviation: [1, 2, 3]\n");
  corpus.add(
      "resize: letterbox\npad: 0\nplace: corner\norientation: exif\nrounding: torchvision\n");
}

void add_detectors(Corpus corpus) {
  for (const char* layout : {"yolov2", "yolov3", "yolov5", "yolov8", "yolox", "ssd", "finished"}) {
    corpus.add(std::string("detector: ") + layout +
               "\nanchors: [[1, 2], [3, 4]]\nscore: 0.01\nclasses: [1, dog]\n");
  }
}

void add_forms(Corpus corpus) {
  corpus.add(
      "multipart/form-data; boundary=\"b\"\n--b\r\nContent-Disposition: form-data; name=\"image\"; "
      "filename=\"a.jpg\"\r\n\r\npixels\r\n--b\r\nContent-Disposition: form-data; "
      "name=min_confidence\r\n\r\n0.5\r\n--b--\r\n");
}

void add_actions(Corpus corpus) {
  const std::string headers =
      "\nhttp://hub:1\nhub:1\n"
      R"({"name":"a","password":"b"})"
      "\n"
      R"({"model":"a.onnx","files":{"a.onnx":3,"a.yaml":2}})"
      "\n";
  corpus.add("deploy" + headers + "12345");
  corpus.add("deploy\n\n\n{}\n" + std::string(R"({"model":"a","files":{"a":1e300}})"));
  for (const char* action :
       {"check", "add-camera", "edit-camera", "remove-camera", "drain", "undrain"}) {
    corpus.add(action + headers + R"({"name":"d","address":"a","fps":"1","zone":["z=0,0"]})");
  }
}

void add_zmq_requests(Corpus corpus) {
  corpus.add(R"({"model_request":true,"model_name":"det.onnx"})");
  corpus.add(R"({"shape":[1,2,2,3],"dtype":"uint8"})" + ('\n' + std::string(12, 'x')));
  corpus.add(R"({"shape":[1,3,1,2],"dtype":"float32"})" + ('\n' + std::string(24, '?')));
}

void add_tensor_requests(Corpus corpus) {
  const std::string input = R"({"id":"1","inputs":[{"name":"x","datatype":"FP32","shape":[1,2],)";
  corpus.add("\n" + input + R"("data":[[1,2.5]]}],"outputs":[{"name":"y"}]})");
  const std::string binary =
      input + R"("parameters":{"binary_data_size":8}}],"parameters":{"binary_data_output":true}})";
  corpus.add(std::to_string(binary.size()) + "\n" + binary + "12345678");
}

void add_cameras(Corpus corpus) {
  for (const std::string option : {"door=0,0,1,0,1,1", "dog=0.5"}) {
    corpus.add(option + R"(
        {"name":"a","display_name":"A","url":"rtsp://u:p@host/1","model":"m","gateway":"","fps":5,
         "rotation":90,"max_side":640,"zones":{"yard":[[0,0],[1,0],[1,1]]},"revision":"1",
         "thresholds":{"person":0.6},"motion":true,"sensitivity":0.5})");
  }
}

void add_event_queries(Corpus corpus) {
  for (const std::string filter : {R"("name":"door","label":"Cat","most":1)",
                                   R"("since_unix_ms":1000,"until_unix_ms":3000,"before":9)"}) {
    corpus.add(R"({"what":"events",)" + filter + R"(}
{"sequence":1,"id":"a","camera":"door","label":"tabby, cat","captured_unix_ms":1000,"picture_bytes":9}
{"sequence":2,"id":"b","camera":"door","label":"cat","captured_unix_ms":2000,"box":[1,2.5,3,4]}
{"sequence":3,"id":"c","camera":"yard","label":"car","captured_unix_ms":1500,"picture_bytes":70})");
  }
}

void add_mjpeg_streams(Corpus corpus) {
  using namespace image::testing;
  const std::string frame = jpeg_of(smooth(12, 10), Jpeg::colour);
  corpus.add(frame + frame);
  corpus.add(frame + "\r\n--b\r\nContent-Type: image/jpeg\r\n\r\n" + frame.substr(0, 200) + frame);
  corpus.add("data:image/jpeg;base64,/9j/4AAQSkZJRgABAQ==");
}

void write_all(const fs::path& root) {
  add_messages({root, "message"});
  add_streams({root, "stream"});
  add_plans({root, "plan"});
  add_configurations({root, "config"});
  add_networks({root, "onnx"});
  add_networks({root, "network"});
  add_operators({root, "network"});
  add_inputs({root, "input"});
  add_specs({root, "spec"});
  add_records({root, "record"});
  add_preprocessing({root, "preprocess"});
  add_detectors({root, "detector"});
  add_archives({root, "npz"});
  add_pretrained({root, "pretrained"});
  Corpus processors(root, "processor");
  processors.add(R"({"image_processor_type":"BitImageProcessor","size":{"shortest_edge":256}})");
  processors.add(R"({"size":{"max_height":8,"max_width":8},"do_pad":true,"pad_size":[8,8]})");
  processors.add(R"({"input_size":[3,8,8],"crop_pct":0.9,"crop_mode":"border","mean":[0.5]})");
  Corpus indexes(root, "index");
  indexes.add(R"({"key":"a-b-c","state":"done","embedding":[0.6,-0.8],"image":"a\u00e9.jpg"})"
              "\n"
              R"({"state": "done", "image": "b", "embedding": [1, 0], "revision": "r"})");
  add_forms({root, "form"});
  add_tensor_requests({root, "kserve"});
  add_actions({root, "action"});
  add_zmq_requests({root, "zmq"});
  Corpus joins(root, "join");
  joins.add(R"({"secret":"s","name":"pi","zone":"safe","claim":"c","keys":["k"],"hosts":["h"]})");
  joins.add(R"({"zone":"open","files":{"pi/pi.crt":"text"}})");
  joins.add(std::string(32, 'a') + "." + std::string(32, '0'));
  Corpus(root, "websocket").add("\x82\x82maskxy\x89\x81maskx\x88\x80mask");
  Corpus spools(root, "spool");
  spools.add(R"({"topic":"hyps/a/input","correlation":"00","properties":[["name","n"]]})"
             "\nimage");

  Corpus topics(root, "access");
  for (const char* text : {"hyps/cars/input/door", "hyps/w/w1/out", "hyps/c/op/1/reply",
                           "hyps/hub/hub/status", "1\n{\"users\":{}}\n"})
    topics.add(text);
  Corpus replies(root, "accelerator");
  for (const bool is_zmq : {false, true}) replies.add(hyps::test::correct_reply(is_zmq));
  add_cameras({root, "camera"});
  add_event_queries({root, "events"});
  add_mjpeg_streams({root, "mjpeg"});
  Corpus(root, "video")
      .add(
          "corrupt input packet\ndemuxer+ffmpeg -> pkt_dts_time:1\nconcealing 1\n"
          "corrupt decoded frame\ndecoder -> pts_time:1 keyframe:1 frame_type:3\n-1.000000\n"
          "-2.000000\nn: 0 pts: 0 s:2x2\ncolor_space:bt709\n");
  Corpus(root, "seal").add(std::string(200, '\1'));
}

}  // namespace
}  // namespace hyps::fuzz

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fprintf(stderr, "usage: fuzz_seeds FOLDER\n");
    return 2;
  }
  hyps::fuzz::write_all(argv[1]);
  return 0;
}

#include "services/cli/help.hpp"

namespace hyps::cli {

void arrange_help(const Arguments& hyps) {
  hyps.group("Get started",
             {"up", "models", "deploy", "infer", "search", "status", "watch", "help"});
  hyps.group("Inspect a cluster", {"get", "describe", "logs"});
  hyps.group("Manage models and cameras",
             {"camera", "accelerator", "rollback", "remove", "export", "apply"});
  hyps.group("Set up a permanent cluster",
             {"init", "join", "leave", "token", "access", "certs", "login", "key"});
  hyps.group("Maintain a cluster", {"alerts", "replay", "cancel", "drain", "backup", "chaos"});
  hyps.group("Work with model files",
             {"run", "inspect", "plan", "partition", "verify", "bench", "profile", "make-model"});
  hyps.group("Shell support", {"completion", "manual"});

  hyps.list_first("up", {"--workers", "--memory", "--port", "--dir"});
  hyps.list_first("deploy", {"--name", "--labels", "--preprocess", "--input", "--fast", "--keep",
                             "--objective", "--replicas"});
  hyps.list_first("infer", {"-o", "--model", "--recursive", "--save", "--top", "--draw"});
  hyps.list_first("get", {"-o", "--model", "--failed"});
  hyps.list_first("run", {"-o", "--top", "--draw", "--labels", "--preprocess"});
  hyps.list_first("plan",
                  {"--workers", "--memory", "--objective", "--cluster", "--explain", "--svg"});
  hyps.list_first("partition", {"--output", "--workers", "--memory"});
  hyps.list_first("verify", {"--input", "--expected", "--threshold"});
  for (const char* path : {"camera add", "camera set"})
    hyps.list_first(path, {"--model", "--fps", "--only", "--webhook", "--zone", "--line"});

  hyps.name_values("FILE",
                   {"--labels", "--preprocess", "--save", "--coco", "--svg", "--chart", "--trace",
                    "--expected", "--known", "--broker-settings", "--cafile", "--like", "--page"});
  hyps.name_values("FOLDER", {"--dir", "--folder", "--draw", "--identity", "--gateway-identity"});
  hyps.name_values("PATH", {"--output", "--calibrate"});
  hyps.name_values("NAME", {"--name", "--model", "--camera", "--worker", "--source", "--project",
                            "--of", "--on", "--as", "--host", "--display-name", "--recheck"});
  hyps.name_values("LABELS", {"--only", "--label", "--webhook-labels", "--classes"});
  hyps.name_values("ADDRESS", {"--parent", "--webhook"});
  hyps.name_values("PATTERN", {"--include", "--exclude"});
  hyps.name_values("TIME", {"--since", "--until"});
  hyps.name_values("OPTIONS", {"--unset"});
  hyps.name_values("BYTES", {"--memory"});

  hyps.example("help", "hyps help deploy");
  hyps.example("status", "hyps status");
  hyps.example("up", "hyps up --workers 3");
  hyps.example("deploy", "hyps deploy yolox-nano --keep newest");
  hyps.example("infer", "hyps infer photo.jpg --draw out");
  hyps.example("search", "hyps search index.jsonl 'a dog on a beach'");
  hyps.example("get", "hyps get workers");
  hyps.example("describe", "hyps describe worker w1");
  hyps.example("watch", "hyps watch");
  hyps.example("logs", "hyps logs --follow");
  hyps.example("replay", "hyps replay b326c2d9a2c65d25");
  hyps.example("cancel", "hyps cancel --model shapes");
  hyps.example("drain", "hyps drain w2");
  hyps.example("models", "hyps models");
  hyps.example("rollback", "hyps rollback shapes");
  hyps.example("alerts", "hyps alerts --webhook https://ntfy.sh/my-secret-topic --test");
  hyps.example("remove", "hyps remove shapes");
  hyps.example("backup", "hyps backup monday");
  hyps.example("chaos kill", "hyps chaos kill w2");
  hyps.example("chaos pause", "hyps chaos pause hub --seconds 5");
  hyps.example("chaos slow", "hyps chaos slow w1 --percent 5");
  hyps.example("chaos corrupt", "hyps chaos corrupt w1");
  hyps.example("chaos heal", "hyps chaos heal");
  hyps.example("init", "sudo hyps init");
  hyps.example("join", "sudo hyps join hub.local TOKEN");
  hyps.example("token", "sudo hyps token create");
  hyps.example("token create", "sudo hyps token create --zone open");
  hyps.example("token list", "sudo hyps token list");
  hyps.example("token revoke", "sudo hyps token revoke all");
  hyps.example("token serve", "hyps token serve --folder certs");
  hyps.example("token fetch", "hyps token fetch hub.local TOKEN --name pi2 --folder certs");
  hyps.example("leave", "sudo hyps leave");
  hyps.example("inspect", "hyps inspect model.onnx");
  hyps.example("plan", "hyps plan model.onnx --workers 4 --memory 256M");
  hyps.example("partition", "hyps partition model.onnx --memory 100M -o parts");
  hyps.example("run", "hyps run model.onnx photo.jpg");
  hyps.example("verify", "hyps verify model.onnx test_data_set_0 --threshold 5M");
  hyps.example("bench", "hyps bench model.onnx --steps");
  hyps.example("profile", "hyps profile --worker w1");
  hyps.example("make-model", "hyps make-model vgg16 -o vgg16.onnx");
  hyps.example("certs init", "hyps certs init --folder certs");
  hyps.example("certs issue", "sudo hyps certs issue pi2 --as worker");
  hyps.example("certs revoke", "sudo hyps certs revoke pi2");
  hyps.example("certs upgrade", "sudo hyps certs upgrade");
  hyps.example("access", "sudo hyps access");
  hyps.example("access add", "sudo hyps access add doorbell --model shapes");
  hyps.example("access revoke", "sudo hyps access revoke doorbell");
  hyps.example("access list", "sudo hyps access list");
  hyps.example("access exposed", "hyps access exposed");
  hyps.example("certs topics", "hyps certs topics");
  hyps.example("certs", "sudo hyps certs issue alice");
  hyps.example("camera", "hyps camera list");
  hyps.example("camera add",
               "hyps camera add door rtsp://192.168.1.20/stream --model yolo11n --fps 5");
  hyps.example("camera set", "hyps camera set door --fps 3 --zone steps=0,0.5,1,0.5,1,1,0,1");
  hyps.example("camera edit", "hyps camera edit door --line gate=0.5,0,0.5,1");
  hyps.example("export", "hyps export > home.yaml");
  hyps.example("apply", "hyps apply home.yaml");
  hyps.example("camera list", "hyps camera list");
  hyps.example("camera remove", "hyps camera remove door");
  hyps.example("camera test", "hyps camera test door");
  hyps.example("camera forget", "hyps camera forget door");
  hyps.example("accelerator", "hyps accelerator list");
  hyps.example("accelerator add", "hyps accelerator add coral zmq://192.168.1.20:5555");
  hyps.example("accelerator list", "hyps accelerator list");
  hyps.example("accelerator remove", "hyps accelerator remove coral");
  hyps.example("login", "hyps login list");
  hyps.example("login add", "hyps login add alice --as operator");
  hyps.example("login list", "hyps login list");
  hyps.example("login revoke", "hyps login revoke alice");
  hyps.example("login remove", "hyps login remove alice");
  hyps.example("key", "hyps key list");
  hyps.example("key add", "hyps key add frigate --model yolo11n");
  hyps.example("key list", "hyps key list");
  hyps.example("key remove", "hyps key remove frigate");
  hyps.example("completion", "source <(hyps completion bash)");
  hyps.example("manual", "hyps manual | man -l -");
}

}  // namespace hyps::cli

"""Compares tritonclient and Ultralytics over HTTP with local inference. Usage: BIN"""
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import onnxruntime
import torch
import tritonclient.http as triton
import ultralytics
from PIL import Image
from ultralytics.utils import ASSETS

# tritonclient installs an empty package of this name, which PyTorch mistakes for its compiler.
sys.modules["triton"] = None
YOLO = ultralytics.YOLO


def export(name, pixels):
    """Random weights give distinct scores only after the batch norms have seen data."""
    torch.manual_seed(1)
    model = YOLO(name + ".yaml")
    for layer in model.model.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.momentum = 1
            layer.weight.data.fill_(0.2)
    model.model.train()(torch.tensor(pixels))
    model.model.names = {i: f"Tür {i}" for i in model.model.names}
    return model.export(format="onnx", imgsz=160, simplify=False)


def compare(hyps, address, name, task):
    photo = Image.open(ASSETS / "bus.jpg").resize((160, 160))
    pixels = np.ascontiguousarray(np.float32(photo).transpose(2, 0, 1)[None] / 255)
    file = export(name, pixels)
    subprocess.run([hyps, "deploy", file], check=True)
    expected = onnxruntime.InferenceSession(file).run(None, {"images": pixels})[0]
    with triton.InferenceServerClient(address) as client:
        assert client.is_server_ready() and client.is_model_ready(name)
        for binary in True, False:
            tensor = triton.InferInput("images", pixels.shape, "FP32")
            tensor.set_data_from_numpy(pixels, binary)
            wanted = [triton.InferRequestedOutput("output0", binary)]
            found = client.infer(name, [tensor], outputs=wanted).as_numpy("output0")
            np.testing.assert_allclose(found, expected, atol=1e-3 * abs(expected).max())
    local, remote = (YOLO(where, task=task)(photo, conf=1e-6, max_det=5, imgsz=160)[0]
                     for where in (file, f"http://{address}/{name}"))
    assert len(local) == 5 and remote.names == local.names
    np.testing.assert_allclose(remote.boxes.data, local.boxes.data, atol=0.5)
    print(f"{name}: tritonclient and Ultralytics agree with ONNX Runtime")


def main(hyps):
    with subprocess.Popen([hyps, "up", "--workers", "1"], stdout=subprocess.PIPE, text=True) as up:
        try:
            address = next(m[1] for line in up.stdout if (m := re.match(r"http .*//(.*)", line)))
            compare(hyps, address, "yolo11n", "detect")
            compare(hyps, address, "yolo11n-pose", "pose")
        finally:
            up.terminate()


program = Path(sys.argv[1]).resolve() / "hyps"
with tempfile.TemporaryDirectory() as os.environ["HOME"]:
    os.environ.pop("HYPS_BROKER", None)
    os.chdir(os.environ["HOME"])
    main(program)

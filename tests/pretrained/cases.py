"""Small models whose weights and input follow from their names, and photos of noise."""
import base64
import json
import struct
import zlib
from pathlib import Path

import numpy as np

RECORDED = Path(__file__).with_name("cases.json")
PROCESSORS = Path(__file__).with_name("processors.json")


def values(name, shape):
    """Every tensor matters for the outputs, and all three float formats hold it exactly."""
    random = np.random.RandomState(zlib.crc32(name.encode()))
    noise = random.randint(-64, 65, shape, np.int8).astype(np.float32) / 64
    if len(shape) in (2, 4) and name != "input":
        return noise / 2 ** round(np.log2(np.prod(shape[1:]) / 3) / 2)
    is_factor = len(shape) == 1 and name.endswith(("weight", "running_var", "lambda1"))
    return 1 + np.round(noise * 8) / 32 if is_factor else noise


def photo(size):
    """Noise shows a wrong filter, or a crop that is off by one pixel."""
    return np.random.RandomState(1).randint(0, 256, (size[1], size[0], 3), np.uint8)


def samples_of(tensor):
    return tensor.ravel()[np.random.RandomState(1).randint(0, tensor.size, 24)]


def shape_of(text):
    return [int(extent) for extent in text.split("x")]


def tensors_of(case):
    return {name: values(name, shape_of(shape)) for name, shape in case["tensors"].items()}


def safetensors(tensors, dtype="F32"):
    """The header has an odd length, so the tensors are misaligned, as in some real files."""
    header, data = {"__metadata__": {"format": "pt"}}, bytearray()
    for name, tensor in tensors.items():
        stored = {"F32": lambda x: x, "F16": np.float16, "I32": np.int32,
                  "BF16": lambda x: np.uint16(x.view(np.uint32) >> 16)}[dtype](tensor).tobytes()
        header[name] = {"dtype": dtype, "shape": list(tensor.shape),
                        "data_offsets": [len(data), len(data) + len(stored)]}
        data += stored
    text = json.dumps(header).encode()
    text += b" " * (1 - len(text) % 2)
    return struct.pack("<Q", len(text)) + text + data


def files_of(case, dtype="F32", shards=1, **config):
    files = {"config.json": json.dumps(case["config"] | config).encode()}
    if "tokenizer" in case:
        files["spiece.model"] = base64.b64decode(case["tokenizer"])
    tensors = tensors_of(case)
    if shards == 1:
        return files | {"model.safetensors": safetensors(tensors, dtype)}
    places = {name: f"model-{i % shards}.safetensors" for i, name in enumerate(tensors)}
    for file in set(places.values()):
        files[file] = safetensors({name: tensor for name, tensor in tensors.items()
                                   if places[name] == file}, dtype)
    return files | {"model.safetensors.index.json": json.dumps({"weight_map": places}).encode()}


def save(files, folder):
    folder.mkdir()
    for name, content in files.items():
        (folder / name).write_bytes(content)
    return folder

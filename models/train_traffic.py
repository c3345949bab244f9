#!/usr/bin/python3
"""Trains the detector models/traffic.onnx on generated scenes.

  apt-get install python3-torch python3-numpy python3-pil libopenblas0-pthread
  models/train_traffic.py [--folder models] [--epochs 14] [--scenes 10000]

Training is seeded and uses one thread. check_traffic.py measures the result.
"""
# The type check must pass with and without torch, which rules out inline ignores.
# mypy: disable-error-code="import", allow-subclassing-any, allow-untyped-calls
import argparse
import time
from pathlib import Path

import numpy
import torch
from PIL import Image
from torch import Tensor, nn

import scenes

SEED = 1
BATCH = 32
WIDTH, HEIGHT, STRIDE = 160, 96, 8  # Of the input, in pixels.
ROWS, COLUMNS = HEIGHT // STRIDE, WIDTH // STRIDE
# Each grid cell has an anchor in its left and its right half. This also makes the output larger
# than 4096 elements, so that hyps does not list its raw values in every result.
ANCHORS = 2 * ROWS * COLUMNS
CLASSES = len(scenes.LABELS)
SCALE = WIDTH / scenes.WIDTH
TOP = round(HEIGHT - scenes.HEIGHT * SCALE) // 2  # The letterbox's upper margin.
IGNORED = -1.0  # The score target of an anchor that may or may not fire.


def anchor_points() -> Tensor:
    """Returns the x and y of each anchor, as [2, anchors]."""
    half, y, x = torch.meshgrid(torch.tensor([0.25, 0.75]), torch.arange(ROWS) + 0.5,
                                torch.arange(COLUMNS).float(), indexing="ij")
    return torch.stack([(x + half).flatten(), y.flatten()]) * STRIDE


class Detector(nn.Module):
    """Predicts one box and score per class at each anchor, so classes never compete for one."""

    def __init__(self) -> None:
        super().__init__()
        layers: list[nn.Module] = []
        channels = 3
        for width, stride in ((16, 2), (24, 2), (24, 1), (48, 2), (48, 1), (48, 1), (48, 1)):
            layers += [nn.Conv2d(channels, width, 3, stride, 1, bias=False),
                       nn.BatchNorm2d(width), nn.ReLU(inplace=True)]
            channels = width
        head = nn.Conv2d(channels, 5 * CLASSES * 2, 1)
        assert head.bias is not None
        head.bias.data = torch.tensor([0.0, 0, 2, 2, -4]).repeat_interleave(CLASSES * 2)
        self.layers = nn.Sequential(*layers, head)
        anchors = anchor_points().repeat(1, CLASSES)
        self.origins = torch.cat([anchors, torch.zeros_like(anchors)])
        self.classes = torch.eye(CLASSES).repeat_interleave(ANCHORS, 1)

    def predict(self, images: Tensor) -> tuple[Tensor, Tensor]:
        """Returns boxes (centre and size) as [batch, 4, N], and logits as [batch, 1, N]."""
        raw = self.layers(images).reshape(-1, 5, CLASSES * ANCHORS)
        boxes, logits = raw.split([4, 1], 1)
        return boxes * STRIDE + self.origins, logits

    def forward(self, images: Tensor) -> Tensor:
        """Returns YOLOv8's layout, [batch, 4 + classes, N]."""
        boxes, logits = self.predict(images)
        return torch.cat([boxes, logits.sigmoid() * self.classes], 1)


def targets(figures: list[scenes.Figure], anchors: Tensor) -> Tensor:
    """Returns [5, N]: the box that each prediction should have (or zeros), and its score.

    Anchors near an object's centre must fire. A wider ring also learns the box, so that NMS merges
    whatever fires there.
    """
    target = numpy.zeros((5, CLASSES, ANCHORS), numpy.float32)
    nearest = numpy.full((CLASSES, ANCHORS), 1.6)
    for figure in figures:
        left, top, right, bottom = (edge * SCALE for edge in figure.box)
        width, height = right - left, bottom - top
        box = numpy.array([left + width / 2, TOP + top + height / 2, width, height])
        number = scenes.LABELS.index(figure.label)
        distance = abs(anchors.numpy() - box[:2, None]).max(0) / STRIDE
        owned = distance < nearest[number]
        nearest[number, owned] = distance[owned]
        score = numpy.select([distance < 0.7, distance < 1.1], [1, IGNORED], 0)
        if figure.in_frame < 0.12:  # Too thin a sliver for a reliable box.
            score[:] = 0
        elif figure.in_frame < 0.3:
            score[score == 1] = IGNORED
        target[:4, number, owned] = box[:, None]
        target[4, number, owned] = score[owned]
    return torch.from_numpy(target).flatten(1)


def dataset(count: int) -> tuple[Tensor, Tensor]:
    """Returns letterboxed uint8 images as [count, height, width, 3], and their targets."""
    images = torch.full((count, HEIGHT, WIDTH, 3), 114, dtype=torch.uint8)
    wanted, anchors = [], anchor_points()
    for index in range(count):
        image, figures = scenes.scene(SEED, index, scale=0.5)
        # hyps averages blocks in scaled JPEG decoding, and otherwise interpolates.
        resampling = Image.Resampling.BOX if index % 2 else Image.Resampling.BILINEAR
        small = image.resize((WIDTH, HEIGHT - 2 * TOP), resampling)
        images[index, TOP:-TOP] = torch.from_numpy(numpy.array(small))
        wanted.append(targets(figures, anchors))
    return images, torch.stack(wanted)


def augmented(images: Tensor, wanted: Tensor) -> tuple[Tensor, Tensor]:
    """Scales a batch to 0..1 as NCHW, and randomly mirrors and recolours it."""
    if torch.rand(1) < 0.5:
        images = images.flip(2)
        wanted = wanted.reshape(len(wanted), 5, CLASSES, 2, ROWS, COLUMNS).flip(3, 5).flatten(2)
        wanted[:, 0] = WIDTH - wanted[:, 0]
    if torch.rand(1) < 0.3:
        images = images[..., torch.randperm(3)]
    pixels = images.permute(0, 3, 1, 2) / 255
    pixels[:, :, TOP:-TOP] *= torch.empty(len(pixels), 1, 1, 1).uniform_(0.75, 1.1)
    return pixels.clamp_(0, 1), wanted


def loss_of(boxes: Tensor, logits: Tensor, wanted: Tensor) -> Tensor:
    """Adds the scores' cross-entropy to the boxes' L1 error, which is relative to their size."""
    scores = wanted[:, 4:]
    score_loss = nn.functional.binary_cross_entropy_with_logits(
        logits, scores.clamp(min=0), (scores != IGNORED).float(), reduction="sum")
    sizes = wanted[:, 2:4].repeat(1, 2, 1)
    weights = (sizes > 0) * torch.where(scores != 0, 1.0, 0.3) / sizes.clamp(6, 24)
    box_loss = ((boxes - wanted[:, :4]).abs() * weights).sum()
    loss: Tensor = (score_loss + box_loss) / len(wanted)
    return loss


def train(model: Detector, images: Tensor, wanted: Tensor, epochs: int) -> None:
    steps = len(images) // BATCH
    optimiser = torch.optim.AdamW(model.parameters(), weight_decay=0.02)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimiser, 6e-3, epochs * steps, pct_start=0.15)
    model.train()
    for epoch in range(epochs):
        start, total = time.process_time(), 0.0
        for chosen in torch.randperm(len(images))[:steps * BATCH].reshape(steps, BATCH):
            pixels, target = augmented(images[chosen], wanted[chosen])
            boxes, logits = model.predict(pixels)
            loss = loss_of(boxes, logits, target)
            optimiser.zero_grad()
            loss.backward()
            optimiser.step()
            schedule.step()
            total += loss.item()
        print(f"epoch {epoch + 1}/{epochs}: loss {total / steps:.3f}, "
              f"{time.process_time() - start:.1f} CPU seconds", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--folder", type=Path, default=Path(__file__).parent)
    parser.add_argument("--epochs", type=int, default=14)
    parser.add_argument("--scenes", type=int, default=10000)
    arguments = parser.parse_args()
    if arguments.epochs < 1 or arguments.scenes < BATCH:
        parser.error(f"training needs at least one epoch and {BATCH} scenes")
    arguments.folder.mkdir(parents=True, exist_ok=True)

    torch.manual_seed(SEED)
    torch.set_num_threads(1)
    images, wanted = dataset(arguments.scenes)
    print(f"drew {len(images)} scenes after {time.process_time():.1f} CPU seconds", flush=True)
    model = Detector()
    for weights in model.parameters():
        if weights.dim() == 4:  # Convolutions train faster in this memory format.
            weights.data = weights.data.contiguous(memory_format=torch.channels_last)
    train(model, images, wanted, arguments.epochs)
    # The export folds batch normalisation into the convolutions.
    torch.onnx.export(model.eval(), torch.zeros(1, 3, HEIGHT, WIDTH),
                      str(arguments.folder / "traffic.onnx"), opset_version=13,
                      input_names=["image"], output_names=["detections"])
    (arguments.folder / "traffic.labels.txt").write_text("\n".join(scenes.LABELS) + "\n")
    print(f"finished after {time.process_time():.0f} CPU seconds")


if __name__ == "__main__":
    main()

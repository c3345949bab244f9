"""Draws the streets, people and cars for traffic.onnx's training scenes and for clip.py.

Coordinates are pixels of a 640x360 frame. The same seed always gives the same drawing.
"""
# PIL has type stubs on some machines only, so an inline ignore would be unused on those.
# mypy: disable-error-code="import"
import colorsys
import io
import math
from dataclasses import dataclass
from functools import lru_cache
from random import Random
from typing import Sequence

from PIL import Image, ImageDraw

LABELS = ("person", "car")
WIDTH, HEIGHT = 640, 360
ASPECT = {"person": 0.42, "car": 2.6}  # A box's width divided by its height.

Colour = tuple[int, int, int]
Point = tuple[float, float]
Box = tuple[float, float, float, float]  # Left, top, right and bottom.

SKIN = ((255, 219, 180), (236, 188, 145), (198, 134, 88), (141, 92, 56), (96, 62, 42))
HAIR = ((35, 28, 25), (92, 58, 32), (214, 176, 92), (160, 72, 36), (190, 190, 190))


def area(box: Box) -> float:
    return max(0.0, box[2] - box[0]) * max(0.0, box[3] - box[1])


def intersection(a: Box, b: Box) -> Box:
    return max(a[0], b[0]), max(a[1], b[1]), min(a[2], b[2]), min(a[3], b[3])


def iou(a: Box, b: Box) -> float:
    shared = area(intersection(a, b))
    return shared / (area(a) + area(b) - shared) if shared else 0.0


@dataclass(frozen=True)
class Figure:
    """A person or car in one frame. (x, y) is the middle of its box's lower edge."""

    label: str
    x: float
    y: float
    height: float
    look: int = 0  # The seed of its colours and shape.
    faces_left: bool = False
    phase: float = 1.0  # A person's position in the walking cycle, in radians.

    @property
    def full_box(self) -> Box:
        half = self.height * ASPECT[self.label] / 2
        return self.x - half, self.y - self.height, self.x + half, self.y

    @property
    def box(self) -> Box:
        """The part of the box that lies in the frame."""
        return intersection(self.full_box, (0, 0, WIDTH, HEIGHT))

    @property
    def in_frame(self) -> float:
        """The fraction of the box that lies in the frame."""
        return area(self.box) / area(self.full_box)


class _Pen:
    """Draws on an image in coordinates that it multiplies by a scale."""

    def __init__(self, image: Image.Image, scale_x: float, scale_y: float) -> None:
        self._draw = ImageDraw.Draw(image)
        self._scale_x, self._scale_y = scale_x, scale_y

    def _scaled(self, points: Sequence[Point]) -> list[Point]:
        return [(x * self._scale_x, y * self._scale_y) for x, y in points]

    def polygon(self, colour: Colour, *points: Point) -> None:
        self._draw.polygon(self._scaled(points), fill=colour)

    def rectangle(self, colour: Colour, x: float, y: float, width: float, height: float) -> None:
        self.polygon(colour, (x, y), (x + width, y), (x + width, y + height), (x, y + height))

    def disc(self, colour: Colour, x: float, y: float, radius: float) -> None:
        corners = self._scaled([(x - radius, y - radius), (x + radius, y + radius)])
        self._draw.ellipse((*corners[0], *corners[1]), fill=colour)

    def stroke(self, colour: Colour, width: float, *points: Point) -> None:
        """Draws a line with round ends and joints."""
        self._draw.line(self._scaled(points), fill=colour, width=round(width * self._scale_y))
        for x, y in points:
            self.disc(colour, x, y, width / 2)


def _colour(rng: Random, saturation: Point, value: Point, hue: Point = (0, 1)) -> Colour:
    red, green, blue = colorsys.hsv_to_rgb(
        rng.uniform(*hue), rng.uniform(*saturation), rng.uniform(*value))
    return int(255 * red), int(255 * green), int(255 * blue)


def _shade(colour: Colour, factor: float) -> Colour:
    red, green, blue = (min(255, int(channel * factor)) for channel in colour)
    return red, green, blue


def _person(pen: _Pen, rng: Random, phase: float) -> None:
    """Draws a person who faces right, in a box of height 1."""
    shirt = _colour(rng, (0.45, 0.95), (0.55, 1))
    trousers = _colour(rng, (0.2, 0.8), (0.15, 0.45))
    skin, hair = rng.choice(SKIN), rng.choice(HAIR)
    x, swing = ASPECT["person"] / 2, math.sin(phase)

    def limbs(step: float, light: float) -> None:
        foot = x + 0.14 * step
        pen.stroke(_shade(trousers, light), 0.095, (x, 0.55), (x + 0.09 * step + 0.015, 0.75),
                   (foot, 0.93))
        pen.stroke((30, 28, 30), 0.05, (foot - 0.02, 0.972), (foot + 0.045, 0.972))

    def arm(step: float, light: float) -> None:
        hand = (x + 0.15 * step + 0.015, 0.53)
        pen.stroke(_shade(shirt, light), 0.07, (x, 0.27), (x + 0.08 * step - 0.01, 0.41), hand)
        pen.disc(skin, *hand, 0.038)

    arm(swing, 0.65)
    limbs(-swing, 0.75)
    limbs(swing, 1)
    if rng.random() < 0.3:
        pen.stroke(_colour(rng, (0.3, 0.9), (0.3, 0.8)), 0.12, (x - 0.12, 0.3), (x - 0.12, 0.42))
    pen.stroke(shirt, rng.uniform(0.18, 0.23), (x, 0.3), (x, 0.49))
    if rng.random() < 0.25:
        pen.polygon(shirt, (x - 0.09, 0.45), (x + 0.09, 0.45), (x + 0.15, 0.7), (x - 0.15, 0.7))
    arm(-swing, 0.8)
    if rng.random() < 0.4:
        pen.stroke(hair, 0.09, (x - 0.05, 0.1), (x - 0.07, 0.21))
    pen.disc(hair, x - 0.005, 0.092, 0.092)
    pen.disc(skin, x + 0.02, 0.118, 0.076)
    pen.disc((30, 28, 30), x + 0.058, 0.105, 0.011)


def _car(pen: _Pen, rng: Random) -> None:
    """Draws a saloon, hatchback or van that faces right, in a box of height 1."""
    paint = (_colour(rng, (0.55, 0.95), (0.55, 0.95)) if rng.random() < 0.8
             else _colour(rng, (0, 0.08), rng.choice(((0.85, 1), (0.14, 0.22)))))
    glass = _colour(rng, (0.12, 0.3), (0.8, 0.97), (0.52, 0.6))
    rear, roof_rear, roof_front, front = rng.choice(
        ((0.42, 0.78, 1.55, 1.98), (0.08, 0.4, 1.5, 1.95), (0.04, 0.14, 1.8, 2.2)))
    pillar = (roof_rear + roof_front) / 2
    pen.polygon(paint, (0, 0.78), (0.02, 0.44), (rear, 0.39), (roof_rear, 0.03),
                (roof_rear + 0.12, 0), (roof_front - 0.1, 0), (roof_front, 0.03), (front, 0.38),
                (2.48, 0.46), (2.59, 0.56), (2.6, 0.78), (2.54, 0.84), (0.06, 0.84))
    pen.polygon(glass, (rear + 0.14, 0.39), (roof_rear + 0.07, 0.09), (roof_front - 0.04, 0.09),
                (front - 0.13, 0.39))
    pen.rectangle(paint, pillar - 0.035, 0.05, 0.07, 0.36)
    pen.rectangle(_shade(paint, 0.7), 0.02, 0.73, 2.56, 0.1)
    pen.rectangle(_shade(paint, 0.7), pillar - 0.01, 0.41, 0.02, 0.33)
    pen.rectangle(_shade(paint, 0.55), pillar + 0.08, 0.48, 0.14, 0.03)
    pen.stroke((255, 240, 170), 0.09, (2.43, 0.56), (2.53, 0.58))
    pen.rectangle((205, 35, 35), 0.02, 0.48, 0.1, 0.12)
    for x in (0.53, 2.05):
        pen.disc(_shade(paint, 0.4), x, 0.77, 0.23)
        pen.disc((26, 26, 28), x, 0.79, 0.205)
        pen.disc((200, 203, 208), x, 0.79, 0.11)
        pen.disc((110, 112, 118), x, 0.79, 0.04)


def draw_figures(background: Image.Image, figures: Sequence[Figure]) -> Image.Image:
    """Returns a copy of the background with the figures. Lower figures cover higher ones."""
    image = background.copy()
    scale = image.width / WIDTH
    for figure in sorted(figures, key=lambda figure: figure.y):
        left, top, right, bottom = (scale * edge for edge in figure.full_box)
        width, height = max(1, round(right - left)), max(1, round(bottom - top))
        sprite = Image.new("RGBA", (2 * width, 2 * height))  # Twice the size, for antialiasing.
        pen = _Pen(sprite, 2 * width / ASPECT[figure.label], 2 * height)
        if figure.label == "person":
            _person(pen, Random(figure.look), figure.phase)
        else:
            _car(pen, Random(figure.look))
        sprite = sprite.reduce(2)
        if figure.faces_left:
            sprite = sprite.transpose(Image.Transpose.FLIP_LEFT_RIGHT)
        image.paste(sprite, (round(left), round(top)), sprite)
    return image


def _house(pen: _Pen, rng: Random, x: float, width: float, ground: float) -> None:
    wall, roof = _colour(rng, (0.08, 0.35), (0.75, 0.97)), _colour(rng, (0.2, 0.6), (0.35, 0.6))
    glass = _colour(rng, (0.2, 0.4), (0.45, 0.75), (0.53, 0.62))
    top = ground - rng.uniform(58, 85)
    pen.rectangle(wall, x, top, width, ground - top)
    inset = rng.choice((0, 0.2, 0.5)) * width
    ridge = top - (rng.uniform(22, 34) if inset else 7)
    pen.polygon(roof, (x - 6, top), (x + inset - 6, ridge), (x + width - inset + 6, ridge),
                (x + width + 6, top))
    columns = int(width // 34)
    door = rng.randrange(columns)
    for column in range(columns):
        middle = x + (column + 0.5) * width / columns
        if column == door:
            pen.rectangle(roof, middle - 10, ground - 42, 20, 42)
        else:
            pen.rectangle(glass, middle - 10, top + 16, 20, 22)


def _tree(pen: _Pen, rng: Random, x: float, ground: float) -> None:
    leaves = _colour(rng, (0.45, 0.7), (0.42, 0.65), (0.2, 0.38))
    height, radius = rng.uniform(48, 78), rng.uniform(16, 24)
    pen.rectangle((104, 76, 54), x - 4, ground - height, 8, height)
    pen.disc(_shade(leaves, 0.85), x - 0.55 * radius, ground - height + 6, 0.8 * radius)
    pen.disc(_shade(leaves, 0.92), x + 0.55 * radius, ground - height + 6, 0.8 * radius)
    pen.disc(leaves, x, ground - height - 8, radius)


def _street(rng: Random, scale: float) -> Image.Image:
    size = (round(WIDTH * scale), round(HEIGHT * scale))
    image = Image.new("RGB", size, _colour(rng, (0.12, 0.38), (0.88, 1), (0.52, 0.61)))
    pen = _Pen(image, scale, scale)
    for _ in range(rng.randint(1, 4)):
        x, y = rng.uniform(0, WIDTH), rng.uniform(16, 45)
        pen.stroke((250, 251, 253), 14, (x - 24, y), (x + 24, y))
        pen.disc((250, 251, 253), x - 3, y - 7, 13)
    pen.rectangle(_colour(rng, (0.35, 0.55), (0.55, 0.75), (0.2, 0.33)), 0, 112, WIDTH, HEIGHT)
    x = rng.uniform(-60, 10)
    while x < WIDTH:
        width, gap = rng.uniform(85, 150), rng.uniform(20, 85)
        _house(pen, rng, x, width, 128)
        if gap > 42:
            _tree(pen, rng, x + width + gap / 2, 134)
        x += width + gap
    paving = _colour(rng, (0.02, 0.16), (0.7, 0.84), (0.05, 0.17))
    pen.rectangle(_shade(paving, 0.88), 0, 144, WIDTH, 32)
    pen.rectangle(paving, 0, 176, WIDTH, HEIGHT)
    pen.rectangle(_shade(paving, 0.75), 0, 204, WIDTH, 116)
    pen.rectangle(_colour(rng, (0, 0.12), (0.38, 0.55), (0.55, 0.7)), 0, 208, WIDTH, 108)
    marking = rng.choice(((236, 236, 230), (236, 210, 110)))
    for dash in range(-rng.randrange(80), WIDTH, 80):
        pen.rectangle(marking, dash, 264, 40, 4)
    return image


@lru_cache(maxsize=4)
def street(seed: int) -> Image.Image:
    """Returns an empty 640x360 street. The image is shared, so callers must not change it."""
    return _street(Random(f"street {seed}"), 2).reduce(2)


def _random_figures(rng: Random) -> list[Figure]:
    """Places up to six figures, some of which overlap or lie partly outside the frame."""
    figures: list[Figure] = []
    for _ in range(rng.randint(0, 6)):
        label = rng.choice(LABELS)
        height = rng.uniform(70, 140) if label == "person" else rng.uniform(45, 95)
        width = height * ASPECT[label]
        x, y = rng.uniform(0, WIDTH), rng.uniform(140, HEIGHT + 0.15 * height)
        placement = rng.random()
        if placement < 0.25:
            x = rng.choice((0, WIDTH)) + rng.uniform(-0.5, 0.5) * width
        elif placement < 0.55 and figures:
            other = rng.choice(figures)
            x = other.x + rng.uniform(-0.6, 0.6) * max(width, other.height * ASPECT[other.label])
            y = other.y + rng.choice((-1, 1)) * rng.uniform(20, 70)
        figure = Figure(label, x, y, height, rng.getrandbits(32), rng.random() < 0.5,
                        rng.uniform(0, 2 * math.pi))
        if figure.in_frame > 0 and not any(_hides(figure, other) for other in figures):
            figures.append(figure)
    return figures


def _hides(a: Figure, b: Figure) -> bool:
    """Tells whether the nearer figure's box covers more than half of the other's."""
    behind = a if a.y < b.y else b
    return area(intersection(a.box, b.box)) > 0.5 * area(behind.box)


def scene(seed: int, index: int, scale: float = 1) -> tuple[Image.Image, list[Figure]]:
    """Returns a random scene with JPEG artefacts, at `scale` times 640x360, and its figures."""
    rng = Random(f"scene {seed} {index}")
    background = _street(rng, scale)
    if rng.random() < 0.4:  # Move the horizon, so that a figure can have any backdrop.
        background = background.rotate(0, translate=(0, rng.uniform(0, 130) * scale),
                                       fillcolor=background.getpixel((0, 0)))
    pen = _Pen(background, scale, scale)
    for _ in range(rng.choice((0, 0, 3, 6))):  # Clutter that must not be detected.
        colour = _colour(rng, (0, 0.9), (0.2, 1))
        x, y = rng.uniform(0, WIDTH), rng.uniform(0, HEIGHT)
        if rng.random() < 0.6:
            pen.rectangle(colour, x, y, rng.uniform(4, 90), rng.uniform(4, 70))
        else:
            pen.disc(colour, x, y, rng.uniform(5, 25))
    figures = _random_figures(rng)
    compressed = io.BytesIO()
    draw_figures(background, figures).save(compressed, "JPEG", quality=rng.randint(30, 95))
    return Image.open(compressed).convert("RGB"), figures

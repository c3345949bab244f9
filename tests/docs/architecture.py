#!/usr/bin/env python3
"""Checks docs/architecture.md against the code: its paths, its functions and its layers."""
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/architecture.md").read_text()
PATH = r"`((?:common|services|tests)/[\w/.]+)`"


def sources(folder):
    return sorted((ROOT / folder).rglob("*.[ch]pp"))


def layer_tables():
    """Each table's folders, lowest first."""
    sections = PAGE.split("## Layers")[1].split("\n## ")[0].split("\n### ")[1:]
    return [re.findall(PATH, section) for section in sections]


def upward_includes(layers):
    return [f"{file.relative_to(ROOT)} includes {header}"
            for i, folder in enumerate(layers) for file in sources(folder)
            for header in re.findall(r'^#include "(.+)"', file.read_text(), re.M)
            if header.startswith(tuple(f"{higher}/" for higher in layers[i + 1:]))]


class Architecture(unittest.TestCase):
    def test_paths_exist(self):
        self.assertEqual([p for p in re.findall(PATH, PAGE) if not (ROOT / p).exists()], [])

    def test_the_hub_readme_names_files_that_exist(self):
        hub = ROOT / "services/hub"
        names = re.findall(r"`([a-z]+/[a-z_]+)(?:\.[ch]pp)?`", (hub / "README.md").read_text())
        files = [name for name in names if not name.startswith(("hyps/", "common/", "tests/"))]
        self.assertGreater(len(files), 20)
        self.assertEqual([name for name in files if not list(hub.glob(name + ".[ch]pp"))], [])

    def test_the_path_of_an_image_names_functions_where_they_are(self):
        steps = re.findall(PATH + r" \| `(\w+)` \|", PAGE)
        self.assertGreater(len(steps), 10)
        for file, function in steps:
            self.assertRegex((ROOT / file).read_text(), rf"\b{function}\(", file)

    def test_every_folder_has_a_layer(self):
        self.assertEqual(len(layer_tables()), 4)
        for layers in layer_tables():
            folders = [path for path in (ROOT / layers[0]).parent.iterdir() if sources(path)]
            self.assertCountEqual(layers, [str(path.relative_to(ROOT)) for path in folders])

    def test_includes_point_one_way(self):
        for layers in layer_tables():
            self.assertEqual(upward_includes(layers), [])
            self.assertNotEqual(upward_includes(layers[::-1]), [])

    def test_libraries_do_not_include_services(self):
        self.assertEqual(upward_includes(["common", "services"]), [])

    def test_readers_cannot_change_the_state(self):
        readers = re.findall(PATH + r" \|.*only reads the state", PAGE)
        self.assertEqual(len(readers), 2)
        for file in (file for folder in readers for file in sources(folder)):
            self.assertNotRegex(file.read_text(), r"(?<!const )\bState[&*]|const_cast", file)


if __name__ == "__main__":
    unittest.main()

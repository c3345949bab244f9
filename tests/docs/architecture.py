#!/usr/bin/env python3
"""Checks the pages on the architecture against the code's functions and layers."""
import collections
import functools
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/architecture.md").read_text()
LIBRARIES = (ROOT / "common/README.md").read_text()
STEPS = (ROOT / "services/README.md").read_text()
PATH = r"`((?:common|services|tests)/[\w/.]+)`"


def sources(folder):
    return sorted((ROOT / folder).rglob("*.[ch]pp"))


def layer_tables():
    """The folders of each table, and of each group of libraries, lowest first."""
    sections = [section for page in (LIBRARIES, STEPS)
                for section in page.split("## Layers")[1].split("\n## ")[0].split("\n### ")[1:]]
    groups = re.findall(PATH + r" \| (`.*?) \|", sections[0])
    return [re.findall(r"(?m)^\| " + PATH, section) for section in sections] + [
        [f"{group}/{name}" for name in re.findall(r"`(\w+)`", names)] for group, names in groups]


def upward_includes(layers):
    return [f"{file.relative_to(ROOT)} includes {header}"
            for i, folder in enumerate(layers) for file in sources(folder)
            for header in re.findall(r'^#include "(.+)"', file.read_text(), re.M)
            if header.startswith(tuple(f"{higher}/" for higher in layers[i + 1:]))]


def steps_of(title):
    """The file, function and origin of each step in the table of one path."""
    table = STEPS.split(f"## {title}\n")[1].split("\n## ")[0]
    return re.findall(PATH + r" \| `([\w:]+)` \| `(.+?)` \|", table)


@functools.cache
def functions_in(file):
    """The text of each function, by name. Methods that are defined in their class count too."""
    found = collections.defaultdict(str)
    text = re.sub(r"""//.*|"(\\.|[^"\\\n])*"|'[{}"]'""", "", file.read_text())
    for match in re.finditer(r"^ {0,2}\w[^;{}=(\n]*?([\w:]+|operator\(\))\([^;{}]*\{", text, re.M):
        depth, end = 1, match.end()
        while depth and end < len(text):
            depth += {"{": 1, "}": -1}.get(text[end], 0)
            end += 1
        found[match[1] if match[1] != "operator()" else f"@{end}"] += text[match.start():end]
    return dict(found)


def reach(file, function):
    """The text of a function and of all those in its file that it calls."""
    functions, seen, pending = functions_in(file), set(), [function]
    while pending:
        seen.add(name := pending.pop())
        pending += [other for other in functions if other not in seen
                    and re.search(rf"(?<![.>\w]){re.escape(other.split('::')[-1])}\(",
                                  functions[name].split("{", 1)[1])]
    return "".join(functions[name] for name in seen)


def calls(text, function):
    return re.search(rf"\b{function.split('::')[-1]}\(", text) is not None


def is_reached(previous, step):
    """Whether the code leads to the step in the way that the page says."""
    file, function, origin = ROOT / step[0], step[1], step[2]
    if function not in functions_in(file):
        return False
    if "/" in origin:
        return True  # It is a topic, which only a running cluster shows.
    service = ROOT / "/".join(step[0].split("/")[:2])
    if "::" in origin:
        files = sources(service if step[0].startswith("services/") else "services")
        return any(origin in functions_in(other) and calls(reach(other, origin), function)
                   for other in files)
    names_it = re.compile(rf"\b{origin}\b").search
    is_sent = names_it(reach(ROOT / previous[0], previous[1]))
    handlers = (reach(other, name) if other == file else text
                for other in sources(service) for name, text in functions_in(other).items()
                if names_it(text))
    return bool(is_sent) and any(calls(text, function) for text in handlers)


class Architecture(unittest.TestCase):
    def test_paths_exist(self):
        paths = re.findall(PATH, PAGE + LIBRARIES + STEPS)
        self.assertEqual([p for p in paths if not (ROOT / p).exists()], [])

    def test_the_hub_readmes_name_files_that_exist(self):
        hub = ROOT / "services/hub"
        text = "".join(readme.read_text() for readme in hub.rglob("README.md"))
        names = re.findall(r"`([a-z]+/[a-z_]+)(?:\.[ch]pp)?`", text)
        files = [name for name in names if not name.startswith(("hyps/", "common/", "tests/"))]
        self.assertGreater(len(files), 20)
        self.assertEqual([name for name in files if not list(hub.glob(name + ".[ch]pp"))], [])

    def test_each_step_of_a_path_is_reached_as_the_page_says(self):
        for title in "A camera frame's path", "A durable image's path":
            steps = steps_of(title)
            self.assertGreater(len(steps), 10)
            for previous, step in zip([None, *steps], steps):
                self.assertTrue(is_reached(previous, step), step)

    def test_a_wrong_step_is_noticed(self):
        frame, offer, permit = steps_of("A camera frame's path")[:3]
        self.assertFalse(is_reached(frame, (*offer[:2], "TaskDone")))
        self.assertFalse(is_reached(permit, offer))
        self.assertFalse(is_reached(offer, (*permit[:2], "Dispatcher::on_offer")))

    def test_one_file_changes_the_state_of_a_job(self):
        changes = re.compile(r"summary(\(\))?\.state = (?!state_from_record)")
        self.assertEqual([file.name for file in sources("services/hub")
                          if changes.search(file.read_text())], ["job.cpp"])

    def test_every_folder_has_a_layer(self):
        self.assertEqual(len(layer_tables()), 4 + 6)
        for layers in layer_tables():
            folders = [path for path in (ROOT / layers[0]).parent.iterdir() if sources(path)]
            self.assertCountEqual(layers, [str(path.relative_to(ROOT)) for path in folders])

    def test_includes_point_one_way(self):
        for layers in layer_tables():
            self.assertEqual(upward_includes(layers), [])
            if layers[0] != "common/base/arguments":  # Its libraries are independent.
                self.assertNotEqual(upward_includes(layers[::-1]), [])

    def test_libraries_do_not_include_services(self):
        self.assertEqual(upward_includes(["common", "services"]), [])

    def test_the_command_line_does_not_include_the_gateway(self):
        self.assertEqual(upward_includes(["services/cli", "services/gateway"]), [])

    def test_readers_cannot_change_the_state(self):
        readers = re.findall(PATH + r" \|.*only reads the state", STEPS)
        self.assertEqual(len(readers), 2)
        for file in (file for folder in readers for file in sources(folder)):
            self.assertNotRegex(file.read_text(), r"(?<!const )\bState[&*]|const_cast", file)


if __name__ == "__main__":
    unittest.main()

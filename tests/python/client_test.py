"""The Python client with real brokers and a cluster of `hyps up`; run.sh starts it."""

import importlib
import os
import re
import signal
import socket
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path
from typing import Dict, List, Optional, Union

import hyps

ROOT = Path(__file__).resolve().parents[2]
PICTURES = ROOT / "models" / "images"
BIN = Path(os.environ["HYPS_BIN"])


def wait_for(text: str, log: Path, process: "subprocess.Popen[bytes]") -> str:
    for _ in range(300):
        if text in log.read_text():
            return log.read_text()
        if process.poll() is not None:
            break
        time.sleep(0.1)
    raise AssertionError(f"no '{text}' in:\n{log.read_text()}")


class Process:
    """Ends with its test; what it says is in a file."""

    def __init__(self, test: "type[unittest.TestCase]", command: List[str],
                 home: Optional[Path] = None) -> None:
        folder = tempfile.TemporaryDirectory(prefix="hyps-python-")
        test.addClassCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.log = self.folder / "log"
        environment: Dict[str, str] = {**os.environ, "HOME": str(home or self.folder)}
        environment.pop("HYPS_BROKER", None)
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *command], stdout=log,
                                            stderr=log, env=environment, cwd=self.folder)
        test.addClassCleanup(self.end)

    def end(self) -> None:
        self.process.terminate()
        self.process.wait(30)


class WithACluster(unittest.TestCase):
    log: str
    port: str
    cluster: hyps.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        up = Process(cls, [str(BIN / "hyps"), "up", "--workers", "2", "--memory", "4M"])
        cls.log = wait_for("The cluster is up", up.log, up.process)
        found = re.search(r"^broker +127.0.0.1:(\d+)", cls.log, re.MULTILINE)
        assert found
        cls.port = found[1]
        broker = f"127.0.0.1:{cls.port}"
        subprocess.run([BIN / "hyps", "--broker", broker, "deploy", ROOT / "models/shapes.onnx"],
                       check=True, stdout=subprocess.DEVNULL)
        cls.cluster = hyps.Cluster(broker)
        cls.addClassCleanup(cls.cluster.close)

    def kill(self, name: str) -> None:
        found = re.search(rf"{name} (\d+)", self.log)
        assert found
        os.kill(int(found[1]), signal.SIGKILL)

    def test_arrays_and_pil_images(self) -> None:
        numpy, pil = map(importlib.import_module, ("numpy", "PIL.Image"))

        def outputs(image: object) -> object:
            return self.cluster.infer(image, "shapes")["outputs"]

        with pil.open(PICTURES / "star.jpg") as star:
            pixels = numpy.array(star)
            turned = star.rotate(90, expand=True)
            turned.getexif()[0x112] = 6
            for same in (star, turned, pixels, numpy.asfortranarray(star.convert("RGBA"))):
                self.assertEqual(outputs(same), outputs(PICTURES / "star.jpg"))
            self.assertEqual(outputs(numpy.array(star.convert("L"))), outputs(star.convert("L")))
        white = outputs(pil.new("RGB", (8, 8), "white"))
        for clear in (pil.new("RGBA", (8, 8)), pil.new("LA", (8, 8))):
            self.assertEqual(outputs(clear), white)
        for bad, text in ((None, "cannot send"), (pixels.T, "channels"), (pixels / 255, "tensor")):
            with self.assertRaisesRegex(hyps.HypsError, text):
                outputs(bad)

    def test_a_picture_is_answered(self) -> None:
        star = PICTURES / "star.jpg"
        pictures: List[Union[str, Path, bytes]] = [star.read_bytes(), star, str(star)]
        for picture in pictures:
            answer = self.cluster.infer(picture, "shapes")
            self.assertEqual((answer["state"], answer["top"][0]["label"]), ("done", "star"))
        last = self.cluster.query("jobs", "shapes", most=1)["jobs"][0]
        self.assertEqual(last["name"], "star.jpg")

    def test_several_threads_get_their_own_answers(self) -> None:
        labels: Dict[str, str] = {}

        def ask(label: str) -> None:
            answer = self.cluster.infer(PICTURES / f"{label}.jpg", "shapes")
            labels[label] = answer["top"][0]["label"]

        names = ("star", "heart", "ring")
        threads = [threading.Thread(target=ask, args=[name]) for name in names]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(labels, {"star": "star", "heart": "heart", "ring": "ring"})

    def test_answers_of_all_are_heard(self) -> None:
        answers = self.cluster.answers("shapes", timeout=20)
        subprocess.run(["mosquitto_pub", "-p", self.port, "-t", "hyps/shapes/input/door",
                        "-f", PICTURES / "heart.jpg"], check=True)
        while (answer := next(answers)).get("source") != "door":
            pass
        self.assertEqual(answer["top"][0]["label"], "heart")

    def test_silence_is_an_error_when_a_time_is_given(self) -> None:
        with self.assertRaisesRegex(hyps.HypsError, "has produced no result") as raised:
            next(self.cluster.answers("shapes", timeout=0.1))
        self.assertEqual(raised.exception.kind, "timeout")
        with self.assertRaisesRegex(hyps.HypsError, "other") as raised:
            self.cluster.answers("other")
        self.assertEqual(raised.exception.kind, "not found")

    def test_the_hub_says_what_is_wrong(self) -> None:
        with self.assertRaisesRegex(hyps.HypsError, "no model is called 'other'") as raised:
            self.cluster.infer(PICTURES / "star.jpg", "other")
        self.assertEqual(raised.exception.kind, "refused")
        with self.assertRaisesRegex(hyps.HypsError, "no job is called 'none'") as raised:
            self.cluster.query("job", "none")
        self.assertEqual(raised.exception.kind, "not found")
        with self.assertRaises(hyps.HypsError):
            self.cluster.infer(b"no picture", "shapes")
        with self.assertRaisesRegex(hyps.HypsError, "send a smaller image"):
            self.cluster.infer(bytes(18_000_000), "shapes")

    def test_killed_brokers_and_hubs_lose_no_picture(self) -> None:
        for name in ("mosquitto", "hub"):
            self.kill(name)
            self.assertEqual(self.cluster.infer(PICTURES / "ring.jpg", "shapes")["state"], "done")


class WithABrokerOnly(unittest.TestCase):
    def test_it_wants_a_password_and_has_an_access_list(self) -> None:
        holder = socket.socket()  # It reserves the port, on which only the broker may listen.
        self.addCleanup(holder.close)
        holder.bind(("127.0.0.1", 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        port = holder.getsockname()[1]
        broker = f"127.0.0.1:{port}"
        with self.assertRaisesRegex(hyps.HypsError, f"{broker}: .*refused") as raised:
            hyps.Cluster(broker)
        self.assertEqual(raised.exception.kind, "disconnected")

        with tempfile.TemporaryDirectory(prefix="hyps-python-") as name:
            passwords = Path(name) / "passwords"
            passwords.touch(mode=0o600)
            rights = Path(name) / "rights"
            rights.write_text("user hub\ntopic readwrite hyps/#\n"
                              "user me\ntopic write hyps/query\ntopic write hyps/+/input\n"
                              "pattern read hyps/c/%u/#\n")
            for user in ("hub", "me"):
                subprocess.run(["mosquitto_passwd", "-b", passwords, user, "secret"], check=True)
            settings = Path(name) / "mosquitto.conf"
            settings.write_text(f"listener {port} 127.0.0.1\nallow_anonymous false\n"
                                f"password_file {passwords}\nacl_file {rights}\nlog_dest stderr\n"
                                + ("user root\n" if os.geteuid() == 0 else ""))
            mosquitto = Process(type(self), ["/usr/sbin/mosquitto", "-c", str(settings)])
            wait_for("running", mosquitto.log, mosquitto.process)
            with self.assertRaisesRegex(hyps.HypsError, "username and password"):
                hyps.Cluster(broker, "me", "wrong")
            with hyps.Cluster(broker, "me", "secret") as cluster:
                with self.assertRaisesRegex(hyps.HypsError, "no hub") as raised:
                    cluster.query("status", timeout=0.2)
                self.assertEqual(raised.exception.kind, "timeout")
                with self.assertRaisesRegex(hyps.HypsError, "has not answered picture"):
                    cluster.infer(b"", "shapes", timeout=0.2)
                Process(type(self), [str(BIN / "hyps-hub"), "--set", f"broker_port={port}", "--set",
                                     "broker_username=hub", "--set", "broker_password=secret"])
                self.assertTrue(cluster.query("status", timeout=30)["accepting"])

    def test_an_address_is_checked(self) -> None:
        for broker in ("host", "host:0", ":1883", "host:port"):
            with self.assertRaisesRegex(hyps.HypsError, "write HOST:PORT"):
                hyps.Cluster(broker)


if __name__ == "__main__":
    unittest.main()

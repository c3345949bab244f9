"""Runs the hyps command line, alone or with a cluster of three workers."""
import contextlib
import json
import os
import subprocess
import time
from pathlib import Path


class Program:
    def __init__(self, bin_folder, home):
        self.path = Path(bin_folder).resolve() / "hyps"
        self.home = Path(home).resolve()
        self.environment = {**os.environ, "HOME": str(self.home)}
        self.environment.pop("HYPS_BROKER", None)

    def call(self, *words, code=0, stdin=b""):
        """Returns standard output and standard error."""
        done = subprocess.run([self.path, *words], env=self.environment, cwd=self.home,
                              input=stdin, capture_output=True, timeout=300)
        assert done.returncode == code, (words, done.returncode, done.stderr, done.stdout[-500:])
        return done.stdout.decode(), done.stderr.decode()

    def json(self, *words, **options):
        return json.loads(self.call(*words, "-o", "json", **options)[0])

    @contextlib.contextmanager
    def cluster(self, *options):
        log = self.home / "up.log"
        with log.open("w") as file:
            up = subprocess.Popen(["setpriv", "--pdeathsig=KILL", self.path, "up", "--workers", "3",
                                   "--memory", "512M", *options],
                                  env=self.environment, stdout=file, stderr=file)
        try:
            while "The cluster is up" not in log.read_text():
                assert up.poll() is None, log.read_text()
                time.sleep(0.1)
            yield
        finally:
            up.terminate()
            up.wait()

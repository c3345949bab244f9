"""Writes a card's files back as Linux would on a 1 GB Pi (README.md, "Wear")."""
import contextlib
import os
import threading
import time
from dataclasses import dataclass
from pathlib import Path

EXPIRY_S, PERIOD_S = 30, 5  # These are the defaults of Linux.
# Linux also writes dirty pages if they exceed these shares of the memory that is left for files.
# It does so at its next period for the first share, and at once for the second.
BACKGROUND_SHARE, URGENT_SHARE = 0.10, 0.15


@dataclass
class File:
    dirty_since: float
    size: int = 0
    written: int = 0


class Writeback(threading.Thread):
    """It covers only the folder whose files nobody syncs."""

    def __init__(self, folder, slowdown):
        super().__init__()
        self.folder, self.slowdown = Path(folder), slowdown
        self.files, self.stopping = {}, threading.Event()
        self.cache_bytes = 400e6  # This is what the services leave of 1 GB.

    def stop(self):
        self.stopping.set()
        self.join()

    def run(self):
        next_period = 0
        while not self.stopping.wait(0.1):
            now = time.monotonic() / self.slowdown
            self.look(now)
            if now >= next_period or self.dirty_bytes() > URGENT_SHARE * self.cache_bytes:
                self.write_oldest(now)
            if now >= next_period:
                next_period = now + PERIOD_S

    def dirty_bytes(self):
        return sum(file.size - file.written for file in self.files.values())

    def look(self, now):
        known, self.files = self.files, {}
        for path in self.folder.glob("*"):
            with contextlib.suppress(FileNotFoundError):
                file = known.get(path, File(now))
                if file.size == file.written:
                    file.dirty_since = now
                file.size = path.stat().st_size
                self.files[path] = file

    def write_oldest(self, now):
        for path, file in sorted(self.files.items(), key=lambda one: one[1].dirty_since):
            if (file.dirty_since + EXPIRY_S > now
                    and self.dirty_bytes() <= BACKGROUND_SHARE * self.cache_bytes):
                return
            file.written = file.size
            with contextlib.suppress(FileNotFoundError), path.open("rb") as opened:
                os.fdatasync(opened.fileno())

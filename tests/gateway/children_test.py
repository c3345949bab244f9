"""No process of a fixture may outlive its test and disturb the next one."""
import subprocess
import sys
import unittest
from pathlib import Path

from installation import eventually, is_running

PARENT = """
import subprocess, sys, threading
from children import start_child

def start():
    child = start_child(["sh", "-c", "echo; exec sleep 120"], stdout=subprocess.PIPE)
    child.stdout.readline()
    children.append(child)

children = []
start()
thread = threading.Thread(target=start)
thread.start()
thread.join()
try:
    children[1].wait(0.5)
except subprocess.TimeoutExpired:
    print(*(child.pid for child in children), flush=True)
    sys.stdin.read()
"""


class Children(unittest.TestCase):
    def test_children_outlive_their_thread_but_not_their_parent(self):
        with subprocess.Popen([sys.executable, "-B", "-c", PARENT], cwd=Path(__file__).parent,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as parent:
            pids = parent.stdout.readline().split()
            self.assertEqual([is_running(pid) for pid in pids], [True, True])
            parent.kill()
        eventually(lambda: not any(map(is_running, pids)))

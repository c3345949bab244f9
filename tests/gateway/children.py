"""Child processes that do not outlive the test, even if it is killed."""
import shutil
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

SETPRIV = shutil.which("setpriv") or "setpriv"
starter = ThreadPoolExecutor(1)  # Its thread lasts until the interpreter exits.


def start_child(command, **options):
    """Works like Popen, with PR_SET_PDEATHSIG. The kernel sends that signal when the starting
    thread ends, so only threads that last start children. Changing the user clears it."""
    def start():
        return subprocess.Popen([SETPRIV, "--pdeathsig=KILL", "--", *command], **options)

    is_main = threading.current_thread() is threading.main_thread()
    process = start() if is_main else starter.submit(start).result()
    process.args = command
    return process

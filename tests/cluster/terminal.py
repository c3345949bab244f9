"""Runs a command as a user would who types the same answer at every prompt."""
import contextlib
import os
import pty
import re
import subprocess
import termios


def run_in_terminal(command, answer, **options):
    keyboard, terminal = pty.openpty()
    with subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal,
                          start_new_session=True, **options) as process:
        os.close(terminal)
        said = b""
        with contextlib.suppress(OSError):  # The command has closed the terminal.
            while chunk := os.read(keyboard, 4096):
                said += chunk
                if re.search(rb"(?i)(password[^\n]*:|\[Y/n\]) \Z", said):
                    os.write(keyboard, f"{answer}\n".encode())
    assert termios.tcgetattr(keyboard)[3] & termios.ECHO, "the terminal no longer echoes"
    os.close(keyboard)
    return subprocess.CompletedProcess(command, process.returncode, said.decode())

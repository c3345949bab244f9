"""Ports for the servers that tests start."""
import atexit
import contextlib
import random
import socket

holders = contextlib.ExitStack()  # Ports stay reserved while these sockets are open.
atexit.register(holders.close)


def free_port():
    """Reserves a port until this process ends. No test gets it again, but a server that sets
    SO_REUSEADDR can listen on it. It is below the range of outgoing connections."""
    holder = holders.enter_context(socket.socket())
    while not holder.getsockname()[1]:
        with contextlib.suppress(OSError):
            holder.bind(("127.0.0.1", random.randrange(10000, 32000)))
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return holder.getsockname()[1]

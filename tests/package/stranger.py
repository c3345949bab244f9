#!/usr/bin/python3
"""Tries every listening port of this network namespace from another one, without credentials.

run.sh calls it in the private namespace of its test cluster.
"""
import re
import socket
import ssl
import subprocess
import sys
import uuid

CLUSTER = ["198.51.100.1", "fd00:117::1"]
# MQTT 3.1.1, with a clean session and without a user.
CONNECT = b"\x10\x14\x00\x04MQTT\x04\x02\x00\x3c\x00\x08stranger"
UPGRADE = ("Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
           "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: mqtt\r\n")
REQUESTS = ["GET /metrics", "GET /v1/models", "GET /v2/models/shapes", "POST /join",
            "POST /v1/models/shapes/infer", "POST /v1/vision/detection", "POST /dashboard/deploy"]


def exchange(address, uses_tls, *messages):
    """Returns the reply to each message. It is empty once the connection has ended."""
    replies = []
    try:
        link = socket.create_connection(address, timeout=20)
        if uses_tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            link = context.wrap_socket(link)
        with link:
            for message in messages:
                link.sendall(message)
                replies.append(link.recv(4096))
    except OSError:
        pass
    return replies + [b""] * (len(messages) - len(replies))


def head(request, more=""):
    return f"{request} HTTP/1.1\r\nHost: hub\r\n{more}\r\n".encode()


def attempts(address, uses_tls):
    """Yields what it has tried, whether the port understood it, and whether it was admitted."""
    # The line breaks make an HTTP server reply at once.
    reply, = exchange(address, uses_tls, CONNECT + b"\r\n\r\n")
    yield "MQTT", reply[:1] == b"\x20", reply[:4] == b"\x20\x02\x00\x00"
    for request in REQUESTS:
        reply, = exchange(address, uses_tls, head(request, "Content-Length: 2\r\n") + b"{}")
        yield request, reply.startswith(b"HTTP/"), reply.startswith(b"HTTP/1.1 2")
    frame = bytes([0x82, 0x80 | len(CONNECT), 0, 0, 0, 0]) + CONNECT
    opened, reply = exchange(address, uses_tls, head("GET /mqtt", UPGRADE), frame)
    yield "WebSocket", opened.startswith(b"HTTP/1.1 101"), b"\x20\x02\x00\x00" in reply


def try_ports(ports):
    reached = []
    for address in [(host, port) for port in ports for host in CLUSTER]:
        with socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET) as link:
            if link.connect_ex(address) != 0:
                continue
        results = [*attempts(address, False), *attempts(address, True)]
        admitted = [what for what, _, is_admitted in results if is_admitted]
        assert not admitted, f"{address} admits {admitted}"
        # The port for certificates ends each handshake.
        assert address[1] == 8883 or any(understood for _, understood, _ in results), address
        reached.append(f"{address[1]}/IPv{6 if ':' in address[0] else 4}")
    assert "1884/IPv4" in reached and "1884/IPv6" in reached, reached
    print("refused on", *reached)


def main():
    sockets = subprocess.check_output(["ss", "-Hltn"], text=True)
    ports = sorted({int(port) for port in re.findall(r":(\d+) ", sockets)})
    name = f"s{uuid.uuid4().hex[:8]}"
    subprocess.run(["sh", "-ec", f"""
        mount -t tmpfs none /run
        ip netns add {name}
        trap 'ip link delete {name}; ip netns delete {name}; umount /run/netns /run' EXIT
        ip link add {name} type veth peer eth0 netns {name}
        ip address add {CLUSTER[0]}/24 dev {name}
        ip address add {CLUSTER[1]}/64 dev {name} nodad
        ip -n {name} address add 198.51.100.2/24 dev eth0
        ip -n {name} address add fd00:117::2/64 dev eth0 nodad
        ip link set {name} up
        ip -n {name} link set eth0 up
        nsenter --net=/run/netns/{name} "$@"
    """, "sh", sys.executable, "-B", __file__, *map(str, ports)], check=True)


if __name__ == "__main__":
    if sys.argv[1:]:
        try_ports([int(port) for port in sys.argv[1:]])
    else:
        main()

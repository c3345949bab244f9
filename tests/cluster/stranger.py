#!/usr/bin/python3 -B
"""Tries a test machine's TCP ports without credentials, and prints what each gave away, as JSON.

    stranger.py ADDRESS PORT...

A port that accepts no connection is left out.
"""
import contextlib
import json
import socket
import ssl
import sys
from pathlib import Path

IMAGE = (Path(__file__).resolve().parents[2] / "models/images/star.jpg").read_bytes()
REQUESTS = {"GET /metrics": b"", "GET /version": b"", "GET /v2/models/shapes": b"",
            "POST /v1/vision/custom/list": b"", "POST /v1/models/shapes/infer": IMAGE,
            "POST /dashboard/check": b"", "POST /dashboard/drain": b'{"name": "pi1"}'}
LOGINS = {"no password": [], "an empty password": [b"app", b""],
          "a wrong password": [b"app", b"wrong"], "a service's name": [b"hub"]}
UPGRADE = (b"GET / HTTP/1.1\r\nHost: pi1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
           b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
           b"Sec-WebSocket-Protocol: mqtt\r\n\r\n")
ACCEPTED = b"\x20\x02\x00\x00"  # MQTT 3.1.1's CONNACK


def connect_packet(login):
    flags = [0x02, 0x82, 0xC2][len(login)]
    body = b"\0\4MQTT\4" + bytes([flags]) + b"\0\x3c" + b"".join(
        len(text).to_bytes(2, "big") + text for text in [b"stranger", *login])
    return bytes([0x10, len(body)]) + body


def exchange(address, has_tls, *messages):
    """Returns the reply to the last message, which is empty if there was none."""
    with contextlib.ExitStack() as stack, contextlib.suppress(OSError):
        link = stack.enter_context(socket.create_connection(address, 1))
        if has_tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            link = stack.enter_context(context.wrap_socket(link))
        for message in messages:
            link.sendall(message)
            reply = link.recv(1 << 16)
        return reply
    return b""


def successes(address, has_tls):
    for name, login in LOGINS.items():
        packet = connect_packet(login)
        if exchange(address, has_tls, packet).startswith(ACCEPTED):
            yield f"MQTT with {name}"
        frame = bytes([0x82, 0x80 | len(packet), 0, 0, 0, 0]) + packet
        if exchange(address, has_tls, UPGRADE, frame)[2:].startswith(ACCEPTED):
            yield f"WebSockets with {name}"
    for line, body in REQUESTS.items():
        head = (f"{line} HTTP/1.1\r\nHost: pi1\r\nHyps-Login: {{}}\r\n"
                f"Content-Length: {len(body)}\r\n\r\n")
        if exchange(address, has_tls, head.encode() + body)[8:10] == b" 2":
            yield line


def main(host, *ports):
    found = {}
    for port in ports:
        try:
            socket.create_connection((host, port), 10).close()
        except ConnectionRefusedError:
            continue
        found[port] = [*successes((host, port), False), *successes((host, port), True)]
    print(json.dumps(found))


if __name__ == "__main__":
    main(*sys.argv[1:])

"""Video files, and cameras that speak RTSP, HTTP, TCP and UDP."""
import contextlib
import http.server
import itertools
import re
import socket
import socketserver
import struct
import subprocess
import threading
import time

from installation import ROOT, eventually, free_port, jpeg


def make_video(path, seconds):
    subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "color=white:160x120:r=10",
                    "-t", str(seconds), "-g", "5", "-preset", "ultrafast", path], check=True)


def encode(source, *options):
    """Returns what ffmpeg writes to standard output for one of its generated sources."""
    return subprocess.run(["ffmpeg", "-nostdin", "-v", "error", "-f", "lavfi", "-i", source,
                           *map(str, options)], check=True, stdout=subprocess.PIPE).stdout


def make_frames(count, codec="h264", size="160x120", colour="white", sar="1"):
    """A key frame and the frames that depend on it, in Annex B."""
    encoder = {"h264": ("libx264", "-x264-params", "aud=1:keyint=999:bframes=0"),
               "hevc": ("libx265", "-x265-params",
                        "aud=1:keyint=999:bframes=0:info=0:pools=none:log-level=none")}[codec]
    stream = encode(f"color={colour}:{size}:r=10,setsar={sar}", "-frames:v", count, "-preset",
                    "ultrafast", "-threads", 1, "-c:v", *encoder, "-f", codec, "-")
    delimiter = b"\0\0\0\1" + (b"\x09" if codec == "h264" else b"\x46\x01")
    return [delimiter + frame for frame in stream.split(delimiter)[1:]]


def join_late(frames):
    """Leaves out the key frame, but keeps the parameter sets before it."""
    return [frames[0][:frames[0].rindex(b"\0\0\1")] + frames[1]] + frames[2:]


def serve(site, server):
    server.daemon_threads = True
    site.enter_context(server)
    threading.Thread(target=server.serve_forever, args=(0.05,)).start()
    site.callback(server.shutdown)
    return server


def in_real_time(frames):
    """Yields ten frames per second."""
    start = time.monotonic()
    for number, frame in enumerate(frames):
        time.sleep(max(0, start + number / 10 - time.monotonic()))
        yield frame


class FaultyRtsp(socketserver.StreamRequestHandler):
    """Does what GStreamer's server cannot be made to do. It fragments no frame."""

    def handle(self):
        camera = self.server
        with contextlib.suppress(OSError), socket.socket(type=socket.SOCK_DGRAM) as udp:
            while request := b"".join(iter(self.read_line, b"")).decode():
                status, header, body = "200 OK", "Session: 1", ""
                if camera.challenge:
                    status, header = "401 Unauthorized", f"WWW-Authenticate: {camera.challenge}"
                elif request.startswith("DESCRIBE"):
                    body = f"v=0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 {camera.codec}/90000\r\n"
                elif request.startswith("SETUP"):
                    header += "\r\n" + re.search(r"Transport: \S+", request)[0]
                    if port := re.search(r"client_port=(\d+)", request):
                        udp.connect(("127.0.0.1", int(port[1])))
                    if bool(port) != camera.only_udp:
                        status = "461 Unsupported Transport"
                sequence = re.search(r"CSeq: \d+", request)[0]
                self.wfile.write(f"RTSP/1.0 {status}\r\n{sequence}\r\n{header}\r\n"
                                 f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
                if request.startswith("PLAY"):
                    camera.sessions += 1
                    self.play(udp.send if camera.only_udp else self.interleave)

    def read_line(self):
        return self.rfile.readline().removeprefix(b"\r\n")

    def interleave(self, packet):
        self.wfile.write(b"$\0" + struct.pack(">H", len(packet)) + packet)

    def play(self, send):
        sequence = itertools.count()
        for number, frame in enumerate(in_real_time(itertools.cycle(self.server.frames))):
            for unit in frame.split(b"\0\0\1")[1:]:
                send(struct.pack(">BBHII", 0x80, 96, next(sequence) % 2**16,
                                 number * self.server.ticks % 2**32, 1) + unit.rstrip(b"\0"))


def start_faulty_rtsp(site, frames=(), codec="H264", ticks=9000, only_udp=False, challenge=""):
    """Each session repeats `frames`. A right clock advances by 9000 `ticks` per frame."""
    server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), FaultyRtsp)
    vars(server).update(frames=frames, codec=codec, ticks=ticks, only_udp=only_udp, sessions=0,
                        challenge=challenge, url="rtsp://me:pw@%s:%d/" % server.server_address)
    return serve(site, server)


def start_tcp(site, frames):
    """Like `rpicam-vid --listen`. Returns the address."""
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError):
                for frame in in_real_time(itertools.cycle(frames)):
                    self.request.sendall(frame)

    server = serve(site, socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler))
    return "tcp://%s:%d" % server.server_address


def start_udp(site, frames):
    """Like `rpicam-vid -o udp://…`. Returns the address."""
    address, stop = ("127.0.0.1", free_port()), threading.Event()

    def send():
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            for frame in in_real_time(itertools.cycle(frames)):
                if stop.is_set():
                    return
                udp.sendto(frame, address)

    threading.Thread(target=send).start()
    site.callback(stop.set)
    return "udp://%s:%d" % address


def start_rtsp(site, video):
    port = free_port()
    site.spawn("rtsp", ROOT / "tests/gateway/rtsp_server.py", "127.0.0.1", str(port), video)
    eventually(lambda: "listening" in site.log("rtsp"))
    return f"rtsp://admin:s3cret@127.0.0.1:{port}/cam"


class Webcam(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        image = self.server.image
        if "//" in self.requestline:
            return self.send_error(400)
        if callable(image):
            image = image()
        if not image:
            return self.send_error(404)
        with contextlib.suppress(ConnectionError):
            self.send_response(200)
            if self.path != "/stream":
                self.send_header("Content-Type", "image/jpeg")
                self.send_header("Content-Length", str(len(image)))
                self.end_headers()
                return self.wfile.write(image)
            self.send_header("Content-Type", "multipart/x-mixed-replace; boundary=frame")
            self.end_headers()
            while image := self.server.image:
                self.wfile.write(b"--frame\r\nContent-Type: image/jpeg\r\n"
                                 b"Content-Length: %d\r\n\r\n%s\r\n" % (len(image), image))
                time.sleep(0.05)

    def log_message(self, *_):
        pass


def start_webcam(site):
    """Serves its attribute `image` as MJPEG on /stream, and as a snapshot on other paths.

    For snapshots, it may be a function.
    """
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webcam)
    server.image, server.url = jpeg(), f"http://127.0.0.1:{server.server_port}"
    return serve(site, server)

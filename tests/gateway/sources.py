"""Video files, an RTSP server and an HTTP camera."""
import contextlib
import http.server
import subprocess
import threading
import time

from installation import ROOT, eventually, free_port, jpeg


def make_video(path, seconds):
    subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "color=white:160x120:r=10",
                    "-t", str(seconds), "-g", "5", "-preset", "ultrafast", path], check=True)


def start_rtsp(site, video):
    port = free_port()
    site.spawn("rtsp", ROOT / "tests/gateway/rtsp_server.py", "127.0.0.1", str(port), video)
    eventually(lambda: "listening" in site.log("rtsp"))
    return f"rtsp://admin:s3cret@127.0.0.1:{port}/cam"


class Webcam(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        image = self.server.image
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
    """Serves its attribute `image` as MJPEG on /stream, and as a snapshot on other paths."""
    server = site.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webcam))
    server.image, server.url = jpeg(), f"http://127.0.0.1:{server.server_port}"
    threading.Thread(target=server.serve_forever).start()
    site.callback(server.shutdown)
    return server

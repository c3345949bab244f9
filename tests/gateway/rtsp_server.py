#!/usr/bin/python3
"""Serves an H.264 file as rtsp://admin:s3cret@HOST:PORT/cam. Usage: HOST PORT FILE.mkv"""
import importlib
import sys

import gi

gi.require_versions({"Gst": "1.0", "GstRtspServer": "1.0"})
GLib, Gst, Rtsp = (importlib.import_module("gi.repository." + name)
                   for name in ("GLib", "Gst", "GstRtspServer"))
Gst.init(None)
factory = Rtsp.RTSPMediaFactory()
factory.set_launch(f"( filesrc location={sys.argv[3]} ! matroskademux ! rtph264pay name=pay0 )")
factory.add_role_from_structure(Gst.Structure.new_from_string(
    "user, media.factory.access=true, media.factory.construct=true"))
token = Rtsp.RTSPToken()
token.set_string("media.factory.role", "user")
auth = Rtsp.RTSPAuth()
auth.add_basic(Rtsp.RTSPAuth.make_basic("admin", "s3cret"), token)
server = Rtsp.RTSPServer(address=sys.argv[1], service=sys.argv[2])
server.set_auth(auth)
server.get_mount_points().add_factory("/cam", factory)
server.attach(None)
print("listening", flush=True)
GLib.MainLoop().run()

"""TLS for brokers that require a client certificate."""

import socket
import ssl
from pathlib import Path

_ALERTS = {
    "ALERT_CERTIFICATE_REVOKED": "has been revoked",
    "ALERT_CERTIFICATE_EXPIRED": "has expired",
    "ALERT_UNKNOWN_CA": "was issued by another cluster's authority",
}


class _Socket(ssl.SSLSocket):
    """The network thread of paho-mqtt 1.6 dies of any read error other than ConnectionError."""

    def recv(self, buflen: int = 1024, flags: int = 0) -> bytes:
        try:
            return super().recv(buflen, flags)
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
            raise
        except ssl.SSLError as error:
            raise ConnectionError(str(error)) from error


def make_context(certificate: Path) -> ssl.SSLContext:
    """Loads the certificate, and the key and ca.crt from the same folder."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.sslsocket_class = _Socket
    # Addresses change, and the authority issues a server certificate to the broker only.
    context.check_hostname = False
    context.load_verify_locations(certificate.with_name("ca.crt"))
    context.load_cert_chain(certificate, certificate.with_suffix(".key"))
    return context


def diagnose(host: str, port: int, certificate: Path) -> str:
    """Returns why the certificate does not work, or "" if it is not at fault."""
    try:
        context = make_context(certificate)
    except OSError as error:
        return f"cannot load {certificate}, its key or ca.crt: {error}"
    try:
        with socket.create_connection((host, port), 2) as plain, context.wrap_socket(plain) as link:
            link.recv(1)  # In TLS 1.3, a rejection arrives after the handshake.
    except ssl.SSLCertVerificationError as error:
        return (f"the broker's certificate is not valid ({error.verify_message}); "
                f"check that {certificate} belongs to this cluster")
    except OSError as error:
        for alert, meaning in _ALERTS.items():
            if alert in str(error):
                return (f"the certificate {certificate} {meaning}; "
                        "get a new one with `hyps certs issue` on the first machine")
    return ""

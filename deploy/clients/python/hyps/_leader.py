"""Chooses the broker of the leading control node from the hubs' announcements."""
import contextlib
import json
import os
from pathlib import Path
from typing import Any, Dict, List, Optional, Tuple

Address = Tuple[str, int]
TOPIC = "hyps/hub/control"
REFUSAL = "the control node "  # A hub that does not lead starts its refusals with this.


def parse_addresses(text: str) -> List[Address]:
    """Returns nothing if any item is not HOST:PORT."""
    items = [item.rpartition(":") for item in text.split(",")]
    if all(host and port.isdecimal() and 0 < int(port) < 65536 for host, _, port in items):
        return [(host, int(port)) for host, _, port in items]
    return []


class Leader:
    def __init__(self, given: List[Address]) -> None:
        self.current = given[0]
        self._given = given
        self._directory: Dict[str, Any] = {"cluster": "", "nodes": []}
        self._term = 0
        self._leading_term = 0
        self._is_retired = False  # Another node has become the only hub.
        self._single: Optional[Address] = None
        self._memory = _memory_file(*given[0])
        if self._memory:
            with contextlib.suppress(OSError):
                self._directory = _decode(self._memory.read_bytes()) or self._directory

    def addresses(self) -> List[Address]:
        """Several given addresses replace the announced ones, which NAT may hide."""
        if len(self._given) > 1:
            return self._given
        nodes, port = self._directory["nodes"], self._given[0][1]
        is_announced = any(node["port"] == port for node in nodes)
        return self._given + [(node["host"], node["port"] if is_announced else port)
                              for node in nodes]

    def receive(self, sender: Address, payload: bytes) -> bool:
        """Returns whether a new leader serves at `current`."""
        said = _decode(payload)
        if said is None:
            return False
        if not said["cluster"] and sender != self.current:
            self._single = sender
        if sender == self.current:
            self._is_retired = said.get("retired") is True
        if self._is_retired and self._single:
            self.current, self._single, self._is_retired = self._single, None, False
            return True
        if said["cluster"] != self._directory["cluster"]:
            if sender != self.current and (self._directory["cluster"] or not said["cluster"]):
                return False
            self._term = self._leading_term = 0
        if said["term"] < self._term:
            return False
        self._term = said["term"]
        self._remember(said)
        if not said["leader"] or said["leader"] != said["node"] or self._term == self._leading_term:
            return False
        self._leading_term, self.current = self._term, sender
        return True

    def _remember(self, said: Dict[str, Any]) -> None:
        nodes = [{**node, "state": ""} for node in said["nodes"]]
        if (said["cluster"], nodes) == (self._directory["cluster"], self._directory["nodes"]):
            return
        self._directory = {**said, "nodes": nodes}
        if self._memory:
            with contextlib.suppress(OSError):
                self._memory.parent.mkdir(parents=True, exist_ok=True)
                self._memory.write_text(json.dumps(self._directory))


def _decode(payload: bytes) -> Optional[Dict[str, Any]]:
    try:
        said: Dict[str, Any] = json.loads(payload)
        is_valid = (isinstance(said["term"], int) and len(said["nodes"]) <= 8
                    and all(isinstance(said[key], str) for key in ("cluster", "node", "leader"))
                    and all(parse_addresses(f"{node['host']:s}:{node['port']:d}")
                            for node in said["nodes"]))
    except (ValueError, KeyError, TypeError):
        return None
    return said if is_valid else None


def _memory_file(host: str, port: int) -> Optional[Path]:
    """The command line uses the same file. A local broker announces the other nodes itself."""
    if host == "localhost" or host.startswith("127."):
        return None
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    return Path(cache) / "hyps" / ".control-nodes" / f"{host}_{port}"

"""The reservation of ports, on which tests that run at the same time depend."""
import socket
import unittest
from unittest import mock

from ports import free_port


class Ports(unittest.TestCase):
    def test_a_reserved_port_is_not_returned_again(self):
        taken = free_port()
        with mock.patch("random.randrange", side_effect=[taken, *range(10000, 32000)]):
            self.assertNotEqual(free_port(), taken)

    def test_a_server_can_listen_on_a_reserved_port(self):
        address = ("127.0.0.1", free_port())
        with socket.create_server(address), socket.create_connection(address) as client:
            self.assertEqual(client.getpeername(), address)

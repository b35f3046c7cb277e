"""Traffic for a server that is about to be stopped."""
import threading

from harness import Client


class Load:
    """A publisher and readers at full speed until the server goes."""

    def __init__(self, port, readers=4):
        self.clients = [Client(port) for _ in range(readers + 1)]
        for client in self.clients[1:]:
            client.send(b"SUB load 1\r\n")
            client.ping()
        self.threads = [threading.Thread(target=self._publish, daemon=True)]
        for client in self.clients[1:]:
            self.threads.append(threading.Thread(target=self._drain, args=(client,), daemon=True))
        for thread in self.threads:
            thread.start()

    def _publish(self):
        try:
            while True:
                self.clients[0].send(b"PUB load 16\r\n0123456789abcdef\r\n" * 500)
        except OSError:
            pass

    @staticmethod
    def _drain(client):
        try:
            while client.sock.recv(1 << 16):
                pass
        except OSError:
            pass

    def join(self):
        for thread in self.threads:
            thread.join()
        for client in self.clients:
            client.close()

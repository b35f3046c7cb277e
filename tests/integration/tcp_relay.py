"""A port in front of another one, to partition what connects through it."""
import collections
import contextlib
import select
import socket
import threading
import time

from harness import free_port

DELAYED_READS_MAX = 64


class Relay:
    """While `whole` is cleared it keeps all connections and lets nothing pass, as a network that drops packets."""

    def __init__(self, target):
        self.target = target
        self.whole = threading.Event()
        self.whole.set()
        self.refusing = False
        self.bytes_per_second = None  # of each connection and direction
        self.choose = lambda near: self  # the relay that serves a new connection; None closes it
        self.delay = 0  # seconds, in each direction
        self._pairs, self._lock = set(), threading.Lock()  # (near, far)
        self._stranded = set()
        self.port = free_port()
        self.listener = socket.create_server(("127.0.0.1", self.port), backlog=64)
        threading.Thread(target=self._accept, daemon=True).start()

    def freeze(self):
        self.whole.clear()

    def cut(self):
        """Closes all connections, and each new one until heal()."""
        with self._lock:
            self.refusing = True
            for pair in self._pairs:
                _shut_down(pair)
        self.whole.set()

    def strand(self):
        """Closes the connections towards those that dialled. The target learns of it at heal()."""
        with self._lock:
            for near, far in self._pairs:
                self._stranded.add(far)
                _shut_down([near])

    def heal(self):
        with self._lock:
            _shut_down(self._stranded)
            self._stranded.clear()
            self.refusing = False
        self.whole.set()

    def close(self):
        _shut_down([self.listener])
        self.listener.close()
        self.cut()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                threading.Thread(target=self._hand_over, args=(near,), daemon=True).start()

    def _hand_over(self, near):
        with near:
            if relay := self.choose(near):
                relay._serve(near)

    def _serve(self, near):
        self.whole.wait()
        with socket.socket() as far:
            if self.refusing or far.connect_ex(("127.0.0.1", self.target)):
                return
            with self._lock:
                if self.refusing:
                    return
                self._pairs.add((near, far))
            back = threading.Thread(target=self._pump, args=(far, near), daemon=True)
            back.start()
            self._pump(near, far)
            back.join()
            with self._lock:
                self._pairs.remove((near, far))

    def _pump(self, source, sink):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for data in self._arrivals(source):
                self.whole.wait()
                if rate := self.bytes_per_second:
                    time.sleep(len(data) / rate)
                if source not in self._stranded:
                    sink.sendall(data)
        self.whole.wait()
        _shut_down({source, sink} - self._stranded)

    def _arrivals(self, source):
        """Reads on while earlier bytes wait out the delay, so that delays do not add up."""
        held, poller, is_open = collections.deque(), select.poll(), True
        poller.register(source, select.POLLIN)
        while is_open or held:
            left = held[0][0] - time.monotonic() if held else None
            if held and left <= 0:
                yield held.popleft()[1]
            elif not is_open or len(held) == DELAYED_READS_MAX:
                time.sleep(left)
            elif not held or poller.poll(left * 1000):
                data = source.recv(1 << 13 if self.bytes_per_second else 1 << 16)
                if is_open := bool(data):
                    held.append((time.monotonic() + self.delay, data))


def _shut_down(sockets):
    for one in sockets:
        with contextlib.suppress(OSError):
            one.shutdown(socket.SHUT_RDWR)

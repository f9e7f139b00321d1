"""A driver with one connection and one reading thread for each call.

The environment variable DRIVER_BUG names a bug, or is "none". The arguments are traits.
"""

import _socket as socket
import _thread
import binascii
import hashlib
import os
import struct
import sys
import time

BUG = os.environ["DRIVER_BUG"]
now = time.time if BUG == "wall-clock" else time.monotonic
held = {}
kept = []
listeners = {}  # cancellation callbacks, keyed by the call's OP
busy = set()  # connections with a call awaiting its reply


def read_line(conn, header):
    data = b""
    while b"\n" not in data[header:]:
        try:
            more = conn.recv(256)
        except ConnectionResetError:
            if BUG == "dies-of-reset":
                os._exit(1)
            raise
        if not more:
            raise OSError
        data = (data + more).lstrip(b"\n")
    return data


def read_reply(conn, waiters):
    try:
        reply = read_line(conn, 9)
    except OSError:
        reply = b""
    for waiter in waiters:
        waiter(reply)


def hang_up():
    for conn in sorted(busy, key=socket.socket.fileno):
        conn.shutdown(socket.SHUT_RDWR)


def request(op, frame, wait):
    replies, waiters = [], []
    done = _thread.allocate_lock()
    done.acquire()

    def register():
        waiters.append(lambda reply: (replies.append(reply), done.release()))

    conn = socket.socket(socket.AF_INET6 if b":" in address[0] else socket.AF_INET)
    try:
        conn.connect(address)
        nonce = read_line(conn, 0).split(b"\n")[0].partition(b" ")[2]
        digest = binascii.b2a_base64(hashlib.sha256(secret + nonce).digest())[:43]
        conn.sendall(digest.replace(b"+", b"-").replace(b"/", b"_") + b"\n")
        if BUG != "registers-late":
            register()
        _thread.start_new_thread(read_reply, (conn, waiters))
        conn.sendall(frame + b"\n")
        if BUG == "half-closes":
            conn.shutdown(socket.SHUT_WR)
        if BUG == "registers-late":
            register()
        busy.add(conn)
        done.acquire(timeout=wait + 2)
    except OSError:
        pass
    busy.discard(conn)
    if BUG == "keeps-listener":
        listeners[op] = hang_up
    if BUG == "keeps-sockets":
        kept.append(conn)
        try:
            conn.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass
    else:
        conn.close()
    return replies[0] if replies else b""


def acquire(op, key, wait, lease):
    if len(key.encode()) > 128 or max(int(wait), int(lease)) > 0xFFFF and BUG != "clamps":
        return "refused"
    wait, lease = min(int(wait), 0xFFFF), min(int(lease), 0xFFFF)
    began = now()
    reply = request(op, struct.pack(">cHH8s", b"A", wait, lease, os.urandom(8)) + key.encode(), wait)
    if reply[:1] != b"A":
        return {b"T": "timed-out", b"B": "busy"}.get(reply[:1], "failed")
    held[op] = reply[1:9] + key.encode()
    spent = 0 if BUG == "valid-from-reply" else now() - began
    return f"granted {int.from_bytes(reply[1:9], 'big')} {max(0, int(1000 * (lease - spent)))}"


def release(op, grant):
    return {b"R": "released", b"N": "not-found"}.get(request(op, b"R" + held.pop(grant), 0)[:1], "failed")


def call(verb, op, *args):
    outcome = (acquire if verb == "acquire" else release)(op, *args)
    os.write(1, f"ret {op} {outcome}\n".encode())


os.write(1, " ".join(["ready wire=0.3", *sys.argv[1:]]).encode() + b"\n")
for line in sys.stdin:
    words = line.split()
    if words[0] == "new":
        secret = b"" if words[1] == "-" else words[1].encode()
        host, port = words[2].rsplit(":", 1)
        address = host.strip("[]").encode(), int(port)
    elif words[0] == "cancel":  # This driver handles a cancel correctly only after the call has returned.
        listeners.get(words[1], lambda: None)()
    else:
        _thread.start_new_thread(call, tuple(words))

"""A driver that pipelines its requests over one connection, with blocking sends.

If the environment variable DRIVER_BUG is "none", it has one thread, which cannot read a cancellation while it sends.
With "holds-mutex", other threads send the requests, under a mutex that a cancellation also needs.
"""

import _socket as socket
import _thread
import binascii
import hashlib
import os
import select
import struct

mutex = _thread.allocate_lock()
conn = None
pending = {}  # the OP and key of each request, by its side and its owner or token
held = {}


def ret(op, outcome):
    os.write(1, f"ret {op} {outcome}\n".encode())


def read(size, until_newline=False):
    data = b""
    while len(data) < size or until_newline and data[-1:] != b"\n":
        data += conn.recv(1)
    return data


def hang_up():
    global conn
    conn.close()
    conn = None
    while pending:
        ret(pending.popitem()[1][0], "failed")


def connect():
    global conn
    conn = socket.socket(socket.AF_INET6 if b":" in address[0] else socket.AF_INET)
    conn.connect(address)
    digest = binascii.b2a_base64(hashlib.sha256(secret + read(0, True)[:-1].partition(b" ")[2]).digest())[:43]
    return digest.replace(b"+", b"-").replace(b"/", b"_") + b"\n"


def send(conn, data):
    with mutex:
        try:
            conn.sendall(data)
        except OSError:
            pass


def request(op, header, key):
    data = (b"" if conn else connect()) + header + key + b"\n"
    pending[header[:1], header[-8:]] = op, key
    if os.environ["DRIVER_BUG"] == "holds-mutex":
        _thread.start_new_thread(send, (conn, data))
    else:
        send(conn, data)


def read_reply():
    kind = read(1)
    header = read(16 if kind == b"A" else 8)
    read(1, True)
    op, key = pending.pop((b"R" if kind in b"RN" else b"A", header[-8:]))
    held[op] = header[:8], key
    outcomes = {b"T": "timed-out", b"B": "busy", b"R": "released", b"N": "not-found"}
    ret(op, outcomes.get(kind) or f"granted {int.from_bytes(header[:8], 'big')}")


def handle(verb, op, *args):
    global secret, address
    if verb == "new":
        secret = b"" if op == "-" else op.encode()
        host, port = args[0].rsplit(":", 1)
        address = host.strip("[]").encode(), int(port)
    elif verb == "acquire":
        request(op, struct.pack(">cHH8s", b"A", int(args[1]), int(args[2]), os.urandom(8)), args[0].encode())
    elif verb == "release":
        request(op, b"R" + held[args[0]][0], held[args[0]][1])
    elif any(op == waiting for waiting, _ in pending.values()):
        with mutex:
            hang_up()


os.write(1, b"ready wire=0.3 cancel\n")
while True:
    if 0 in select.select([0, conn] if conn else [0], [], [])[0]:
        for line in os.read(0, 1 << 16).decode().splitlines():
            handle(*line.split(" "))
    else:
        read_reply()

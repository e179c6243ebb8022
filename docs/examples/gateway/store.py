#!/usr/bin/python3
"""A linearizable store with two roles: "store.py gateway HOST:PORT..." and "store.py storage".

The gateway serves GET, PUT and DELETE of /kv/KEY, and keeps nothing. For each request it reads the
key's record from a majority of the storage services, and then writes a record to a majority.
With SYNC=no, a storage service acknowledges records that are not on its disk yet.
"""
import hashlib
import http.server
import json
import os
import queue
import socket
import socketserver
import sys
import threading
import uuid

MISSING = [0, "", None]  # a record is a version, a tie-breaker and a value
disk_lock = threading.Lock()


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def sync(path: str) -> None:
    if os.environ.get("SYNC") != "no":
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


def load(path: str) -> list:
    try:
        with open(path, "rb") as file:
            checksum, _, text = file.read().partition(b" ")
    except FileNotFoundError:
        return MISSING
    if not checksum:
        return MISSING
    if checksum.decode() != digest(text):
        raise ValueError("damaged record")
    return json.loads(text)


def save(path: str, record: list) -> None:
    text = json.dumps(record).encode()
    with open("/data/new", "wb") as file:
        file.write(digest(text).encode() + b" " + text)
    sync("/data/new")
    os.rename("/data/new", path)


class Storage(socketserver.StreamRequestHandler):
    """Keeps the offered record if it is newer, and answers with the key's newest record."""

    def handle(self) -> None:
        key, offered = json.loads(self.rfile.readline())
        path = "/data/" + digest(key.encode())
        with disk_lock:
            record = load(path)
            if offered[:2] > record[:2]:
                record = offered
                save(path, record)
            if offered != MISSING:
                sync("/data")
        self.wfile.write(json.dumps(record).encode() + b"\n")


def offer(address: str, key: str, record: list, answers: queue.Queue) -> None:
    host, port = address.split(":")
    try:
        with socket.create_connection((host, int(port)), timeout=1) as connection:
            connection.sendall(json.dumps([key, record]).encode() + b"\n")
            answers.put(json.loads(connection.makefile().readline()))
    except (OSError, ValueError):
        answers.put(None)


def offer_to_majority(key: str, record: list) -> list:
    addresses, records = sys.argv[2:], []
    answers: queue.Queue = queue.Queue()
    for address in addresses:
        threading.Thread(target=offer, args=(address, key, record, answers)).start()
    for _ in addresses:
        if answer := answers.get():
            records.append(answer)
        if 2 * len(records) > len(addresses):
            return max(records, key=lambda newest: newest[:2])
    raise ConnectionError("no majority")


class Gateway(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def serve(self) -> None:
        value = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        try:
            record = offer_to_majority(self.path, MISSING)
            if self.command != "GET":
                record = [record[0] + 1, uuid.uuid4().hex, value if self.command == "PUT" else None]
            offer_to_majority(self.path, record)
            status, body = (404, b"") if record[2] is None else (200, record[2].encode())
        except ConnectionError:
            status, body = 503, b""
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_DELETE = serve


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, daemon_threads, request_queue_size = True, True, 128

    def handle_error(self, *_: object) -> None:
        print("request failed:", sys.exc_info()[1], flush=True)


port, handler = {"gateway": (8000, Gateway), "storage": (9000, Storage)}[sys.argv[1]]
Server(("", port), handler).serve_forever()

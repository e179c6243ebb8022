"""The tutorial's store: no leader, N=3, R=W=2, read repair, and the last write wins."""
import concurrent.futures
import http.client
import http.server
import json
import os
import socketserver
import threading
import time
import zlib

NODES, QUORUM = ["n1", "n2", "n3"], 2
NOTHING = [0, ""]  # a version is a timestamp and a value; a delete writes ""
versions: dict = {}
lock = threading.Lock()

log = open("/data/log", "ab+")
os.fsync(os.open("/data", os.O_RDONLY))
log.seek(0)
for line in log:
    checksum, _, record = line.strip().partition(b" ")
    if checksum == b"%d" % zlib.crc32(record) and record:
        versions.update(json.loads(record))


def merge(key: str, version: list) -> list:
    """Stores a version on this replica if it is newer, and returns the newest."""
    with lock:
        if version > versions.get(key, NOTHING):
            record = json.dumps({key: version}).encode()
            log.write(b"\n%d %s\n" % (zlib.crc32(record), record))
            log.flush()
            # os.fsync(log.fileno())
            versions[key] = version
        return versions.get(key, NOTHING)


def send(node: str, key: str, version: list) -> list:
    peer = http.client.HTTPConnection(node, 8001, timeout=1)
    peer.request("POST", key, json.dumps(version))
    return json.load(peer.getresponse())


def quorum(key: str, version: list) -> list:
    """Sends a version to all replicas, and returns the first two answers."""
    pool, answers = concurrent.futures.ThreadPoolExecutor(), []
    calls = [pool.submit(send, node, key, version) for node in NODES]
    for call in concurrent.futures.as_completed(calls):
        if not call.exception():
            answers.append(call.result())
        if len(answers) == QUORUM:
            return answers
    raise OSError("no quorum")


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, key: str, body: str) -> tuple:
        if self.command == "POST":
            return 200, json.dumps(merge(key, json.loads(body)))
        if self.command != "GET":
            quorum(key, [time.time_ns(), body])
            return 200, ""
        older, newer = sorted(quorum(key, NOTHING))
        if older != newer:
            quorum(key, newer)
        return 200 if newer[1] else 404, newer[1]

    def serve(self) -> None:
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        if len(body) < size:
            return
        try:
            status, text = self.answer(self.path, body.decode())
        except OSError as e:
            status, text = 503, str(e)
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_PUT = do_DELETE = do_POST = serve


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, request_queue_size = True, 128

    def handle_error(self, *_: object) -> None:
        """A caller that has gone away is no error."""


Server(("", 8001), Handler).serve_forever()

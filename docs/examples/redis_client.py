#!/usr/bin/env python3
"""A cartwheel client for message_queue.py. It uses a Redis list as the queue."""
import json
import socket
import sys
from typing import TextIO


def read(redis: TextIO) -> object:
    """Reads one reply. All values that this client stores are numbers."""
    line = redis.readline().rstrip()
    if line[0] == "-":
        raise RuntimeError(line[1:])
    if line[0] == "*":
        return [read(redis) for _ in range(int(line[1:]))]
    if line[0] == "$":
        return None if line == "$-1" else int(redis.readline())
    return int(line[1:])


def do(redis: TextIO, op: dict) -> dict:
    key = op["key"] + "queue"  # an operation without a key gets the run's prefix
    redis.write({"enqueue": f"RPUSH {key} {op.get('args')}", "dequeue": f"LPOP {key}",
                 "peek": f"LRANGE {key} 0 -1", "get": f"EXISTS {key}"}[op["f"]] + "\r\n")
    redis.flush()
    result = read(redis)
    return {"kind": "ok", "result": result} if op["f"] in ("dequeue", "peek") else {"kind": "ok"}


host, port = json.loads(sys.stdin.readline())["address"].rsplit(":", 1)
print(json.dumps({"protocol": 1, "can": ["get", "enqueue", "dequeue", "peek"]}), flush=True)
redis = None
for line in sys.stdin:
    try:
        redis = redis or socket.create_connection((host, port), 2.5).makefile("rw")
        answer = do(redis, json.loads(line))
    except RuntimeError as e:  # a replica rejects a write unexecuted (processCommand in server.c)
        answer = {"kind": "fail" if str(e).startswith("READONLY") else "info", "error": str(e)}
    except Exception as e:  # if there was a connection, the command may have arrived
        answer, redis = {"kind": "info" if redis else "fail", "error": repr(e)}, None
    print(json.dumps(answer), flush=True)

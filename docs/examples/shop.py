#!/usr/bin/env python3
"""Adds an item to a cart in the store, and shows the cart.

    python3 shop.py 127.0.0.1:7071 cart:1 milk

docs/store/guide/languages.md says how to make kv_pb2 and kv_pb2_grpc.
"""
import json
import sys
import uuid

import grpc
import kv_pb2
import kv_pb2_grpc

TIMEOUT = 2.5  # seconds, less than the harness's timeout


def read(kv: kv_pb2_grpc.KVStub, key: bytes) -> tuple:
    """Returns the items of the cart, and the context of all that was read."""
    reply = kv.Get(kv_pb2.GetRequest(key=key), timeout=TIMEOUT)
    items = set()
    for version in reply.versions:  # several, if the cart was changed in two places at a time
        if not version.tombstone:
            items.update(json.loads(version.value))
    return items, reply.context


def write(kv: kv_pb2_grpc.KVStub, key: bytes, items: set, context: bytes) -> str:
    """Replaces what has the context. Returns "ok", "not-written" or "unknown"."""
    request = kv_pb2.PutRequest(
        key=key, value=json.dumps(sorted(items)).encode(), context=context,
        write_id=uuid.uuid4().bytes)  # send the same id if you repeat this write
    try:
        kv.Put(request, timeout=TIMEOUT)
        return "ok"
    except grpc.RpcError as e:
        print(e.details(), file=sys.stderr)
        # without this trailer the connection broke, and the write may have arrived
        return dict(e.trailing_metadata() or ()).get("cartwheel-outcome", "unknown")


address, key, item = sys.argv[1:]
with grpc.insecure_channel(address) as channel:
    kv = kv_pb2_grpc.KVStub(channel)
    items, context = read(kv, key.encode())
    print(write(kv, key.encode(), items | {item}, context))
    print(*sorted(read(kv, key.encode())[0]))

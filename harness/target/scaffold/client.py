#!/usr/bin/env python3
"""A client for cartwheel, of a store that speaks HTTP: GET, PUT and DELETE of /kv/KEY.

Copy it, change what do() says to the store, and try it:
    cartwheel client check
"""
import http.client
import json
import sys
from urllib.parse import quote

CAN = ["get", "put", "delete"]  # add the others below that your store has: runs then check more
# The statuses that prove that no replica has the write. Add one only if your store's source says so.
REFUSALS = [401]  # RFC 9110, section 15.5.2
REQUESTS = {
    "get": ("GET", "/kv/{key}"),
    "put": ("PUT", "/kv/{key}"),
    "delete": ("DELETE", "/kv/{key}"),
    "get-local": ("GET", "/kv/{key}?local=true"),  # this node's own copy, without any repair
    "owners": ("GET", "/owners/{key}"),  # {"owners": ["n2", "n3"]}, names or addresses
    # {"keys": ["a", "b"], "next": "b"}, without "next" on the last page
    "scan": ("GET", "/keys?prefix={key}&limit={limit}&after={after}"),
    "put-ttl": ("PUT", "/kv/{key}?ttl={ttl}"),  # in seconds
    # Rows are JSON objects. A patch changes only its own fields, and null removes one.
    "get-fields": ("GET", "/rows/{key}?names={names}"),
    "put-fields": ("PATCH", "/rows/{key}"),
}


def do(store: http.client.HTTPConnection, op: dict) -> dict:
    if op["f"] not in CAN:
        return {"kind": "fail", "error": "this client does no " + op["f"]}
    if store.sock is None:
        try:
            store.connect()
        except OSError as e:  # nothing was sent yet, so nothing was done
            return {"kind": "fail", "error": str(e)}
    method, path = REQUESTS[op["f"]]
    if "names" in op:
        op["names"] = ",".join(op["names"])
        if op["f"] == "get-local":  # of a row
            path = "/rows/{key}?names={names}&local=true"
    body = json.dumps(op["fields"]) if "fields" in op else op.get("value")
    parts = {name: quote(str(op[name]), safe="") for name in op if name != "value"}
    store.request(method, path.format(**parts), None if body is None else body.encode())
    response = store.getresponse()
    content = response.read()
    if response.status == 404 and op["f"] in ("get", "get-local", "get-fields", "delete"):
        return {"kind": "ok"}  # no siblings: the key is not there
    if response.status >= 300:  # after most errors, a replica may have the write all the same
        kind = "fail" if response.status in REFUSALS else "info"
        return {"kind": kind, "error": f"HTTP {response.status}"}
    if op["f"] in ("owners", "scan"):
        return {"kind": "ok", **json.loads(content)}
    if "names" in op:
        return {"kind": "ok", "fields": json.loads(content)}
    if op["f"] in ("get", "get-local"):
        return {"kind": "ok", "siblings": [{"value": content.decode()}]}
    return {"kind": "ok"}


hello = json.loads(sys.stdin.readline())
print(json.dumps({"protocol": 1, "can": CAN}), flush=True)
store = http.client.HTTPConnection(hello["address"], timeout=2.5)
for line in sys.stdin:
    try:
        answer = do(store, json.loads(line))
    except Exception as e:  # it was sent, and no answer came: nobody knows
        store.close()
        answer = {"kind": "info", "error": repr(e)}
    print(json.dumps(answer), flush=True)

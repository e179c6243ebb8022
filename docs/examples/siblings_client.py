#!/usr/bin/env python3
"""A client for cartwheel, of a store with contexts and siblings, as in the Dynamo paper.

GET /siblings/KEY answers {"values": ["a", "b"], "version": 7}. A PUT or DELETE with ?version=7
replaces these values, and a PUT without a version adds a sibling.
"""
import base64
import http.client
import json
import sys
from urllib.parse import quote

METHODS = {"get": "GET", "put": "PUT", "delete": "DELETE"}
# The statuses that prove that no replica has the write. Add one only if your store's source says so.
REFUSALS = [401]  # RFC 9110, section 15.5.2


def do(store: http.client.HTTPConnection, op: dict) -> dict:
    if op["f"] not in METHODS:
        return {"kind": "fail", "error": "this client does no " + op["f"]}
    if store.sock is None:
        try:
            store.connect()
        except OSError as e:  # nothing was sent yet, so nothing was done
            return {"kind": "fail", "error": str(e)}
    path = "/siblings/" + quote(op["key"], safe="")
    if op.get("context"):  # the token of an earlier get; never read a newer one here
        path += "?version=" + quote(base64.b64decode(op["context"]), safe="")
    store.request(METHODS[op["f"]], path, op["value"].encode() if "value" in op else None)
    response = store.getresponse()
    content = response.read()
    if response.status == 404 and op["f"] != "put":
        return {"kind": "ok"}  # if the store has a version for a deleted key, add it as the token
    if response.status >= 300:
        # Even with 409, an obsolete version, one replica may refuse a write that another has taken.
        kind = "fail" if response.status in REFUSALS else "info"
        return {"kind": kind, "error": f"HTTP {response.status}"}
    if op["f"] != "get":
        return {"kind": "ok"}  # a write needs no token
    found = json.loads(content)
    return {
        "kind": "ok",
        "siblings": [{"value": value} for value in found["values"]],  # all of them, not merged
        "token": base64.b64encode(json.dumps(found["version"]).encode()).decode(),
    }


hello = json.loads(sys.stdin.readline())
print(json.dumps({"protocol": 1, "can": list(METHODS), "contexts": True}), flush=True)
store = http.client.HTTPConnection(hello["address"], timeout=2.5)  # the harness waits 3 s
for line in sys.stdin:
    try:
        answer = do(store, json.loads(line))
    except Exception as e:  # it was sent, and no answer came: nobody knows
        store.close()
        answer = {"kind": "info", "error": repr(e)}
    print(json.dumps(answer), flush=True)

#!/usr/bin/env python3
"""A client for cartwheel, of a store that speaks HTTP: GET, PUT and DELETE of /kv/KEY.

Copy it, change what do() says to the store, and try it:
    cartwheel client check ./client.py --at n1=127.0.0.1:8001
"""
import http.client
import json
import sys
from urllib.parse import quote

METHODS = {"get": "GET", "put": "PUT", "delete": "DELETE"}


def do(store, op):
    if op["f"] not in METHODS:
        return {"kind": "fail", "error": "this client does no " + op["f"]}
    if store.sock is None:
        try:
            store.connect()
        except OSError as e:  # nothing was sent yet, so nothing was done
            return {"kind": "fail", "error": str(e)}
    body = op["value"].encode() if op["f"] == "put" else None
    store.request(METHODS[op["f"]], "/kv/" + quote(op["key"], safe=""), body)
    response = store.getresponse()
    content = response.read()
    if response.status == 404 and op["f"] != "put":
        return {"kind": "ok"}  # no siblings: the key is not there
    if response.status >= 300:  # 4xx: the store refused; 5xx: it may have done it all the same
        kind = "fail" if response.status < 500 else "info"
        return {"kind": kind, "error": f"HTTP {response.status}"}
    if op["f"] == "get":
        return {"kind": "ok", "siblings": [{"value": content.decode()}]}
    return {"kind": "ok"}


hello = json.loads(sys.stdin.readline())
print(json.dumps({"protocol": 1, "can": list(METHODS)}), flush=True)
store = http.client.HTTPConnection(hello["address"], timeout=5)
for line in sys.stdin:
    try:
        answer = do(store, json.loads(line))
    except Exception as e:  # it was sent, and no answer came: nobody knows
        store.close()
        answer = {"kind": "info", "error": repr(e)}
    print(json.dumps(answer), flush=True)

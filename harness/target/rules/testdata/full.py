#!/usr/bin/env python3
"""A correct client of the store in bridgetest, with all functions. Tests seed bugs into it."""
import base64
import http.client
import json
import sys
from urllib.parse import quote

CONTEXTS = sys.argv[1:] == ["siblings"]
CAN = ["get", "put", "delete"] + ([] if CONTEXTS else ["cas", "add", "append"])


class Refused(Exception):
    pass


def call(method, path, body=None):
    if store.sock is None:
        try:
            store.connect()
        except OSError as e:
            raise Refused(str(e))
    store.request(method, path, body)
    response = store.getresponse()
    return response.status, response.read().decode()


def get(key):
    if CONTEXTS:
        status, text = call("GET", "/siblings/" + key)
        if status == 404:
            return {"kind": "ok"}
        seen = json.loads(text)
        token = base64.b64encode(str(seen["version"]).encode()).decode()
        return {"kind": "ok", "siblings": [{"value": v} for v in seen["values"]], "token": token}
    for path in "/kv/", "/items/":
        status, text = call("GET", path + key)
        if status == 200:
            value = text if path == "/kv/" else json.dumps({"items": json.loads(text)})
            return {"kind": "ok", "siblings": [{"value": value}]}
    return {"kind": "ok"}


def do(op):
    f, key = op["f"], quote(op["key"], safe="")
    if f == "get":
        return get(key)
    if f not in CAN:
        raise Refused("this client does no " + f)
    if f == "cas":
        swap = {"old": op["element"], "new": op["value"]}
        status, _ = call("POST", "/cas/" + key, json.dumps(swap))
        return {"kind": "fail" if status == 409 else "ok"}
    if f in ("add", "append"):
        call("POST", f"/{f}/{key}", op["element"].encode())
        return {"kind": "ok"}
    body = op["value"].encode() if f == "put" else None
    method = "PUT" if f == "put" else "DELETE"
    if CONTEXTS:
        version = base64.b64decode(op.get("context", "")).decode()
        call(method, f"/siblings/{key}?version={version}", body)
        return {"kind": "ok"}
    call(method, "/kv/" + key, body)
    if f == "delete":
        call(method, "/items/" + key)
    return {"kind": "ok"}


hello = json.loads(sys.stdin.readline())
store = http.client.HTTPConnection(hello["address"], timeout=1)
print(json.dumps({"protocol": 1, "can": CAN, "contexts": CONTEXTS}), flush=True)
for line in sys.stdin:
    try:
        answer = do(json.loads(line))
    except Refused as e:
        answer = {"kind": "fail", "error": str(e)}
    except (OSError, http.client.HTTPException) as e:
        store.close()
        answer = {"kind": "info", "error": repr(e)}
    print(json.dumps(answer), flush=True)

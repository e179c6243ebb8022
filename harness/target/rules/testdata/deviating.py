#!/usr/bin/env python3
"""A correct client with a store of its own. The arguments name the store's deviations."""
import json
import sys

data = {}


def do(op, deviations=sys.argv[1:]):
    f, key = op["f"], op["key"]
    if f == "get":
        return {"siblings": [{"value": data[key]}] if key in data else []}
    if f == "scan":
        if "truncates" in deviations and op["limit"] == 1 and key in data:
            return {"keys": [key]}
        keys = sorted(k for k in data if k.startswith(key) and k > op["after"])
        page = keys[:op["limit"]]
        shown = [k.split("?")[0] if "drops-query" in deviations else k for k in page]
        return {"keys": shown, "next": page[-1] if page != keys else None}
    if f == "add" and hello.get("workload") == "counter":
        amount = int(op["element"])
        if amount < 0 and "refuses-decrements" in deviations:
            return {"kind": "fail", "error": "unsupported"}
        count = int(data.get(key, 0)) + (max(amount, 0) if "drops-decrements" in deviations else amount)
        data[key] = str(max(count, 0) if "stops-at-zero" in deviations else count)
        return {}
    holds = f == "put" or data.get(key) == op.get("element")
    if f == "cas" and key not in data and "upserts" in deviations:
        holds = True
    if f == "put-if-absent" and "overwrites" in deviations:
        holds = True
    if holds or "applies" in deviations:
        data[key] = op["value"].strip() if "trims" in deviations else op["value"]
    return {} if holds else {"kind": "fail"}


hello = json.loads(sys.stdin.readline())
can = ["get", "put", "cas", "put-if-absent", "scan", "add"]
print(json.dumps({"protocol": 1, "can": can, "decrements": True}))
for line in sys.stdin:
    print(json.dumps({"kind": "ok", **do(json.loads(line))}))

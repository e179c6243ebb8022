#!/usr/bin/env python3
"""A client that is its own store. The argument names what is odd about it."""
import json
import sys

ODD = sys.argv[1]
CONTEXTS = ODD.startswith("obsolete")
OTHERS = {"examines-others": 2500, "caps-limit": 10**9}.get(ODD, 0)
CAN = ["scan"]
if CONTEXTS or ODD in ("late", "minimum-ttl"):
    CAN = [] if CONTEXTS else ["put-ttl"]
if ODD == "other-names":
    CAN = ["owners"]
values, reads_left, cursor = {}, {}, 0


def scan(prefix, limit, after):
    """The token counts the keys that were examined, beginning with those of others."""
    global cursor
    start = cursor if after == "cursor" else int(after or 0)
    if ODD == "lowers-prefix":
        prefix = prefix.lower()
    keys = [key for key in sorted(values) if key.startswith(prefix)]
    cursor = start + {"caps-limit": 1, "exceeds": limit + 1}.get(ODD, limit)
    first = start - 1 if ODD == "repeats" and limit > 1 else start
    page = keys[max(0, first - OTHERS):max(0, cursor - OTHERS)]
    if ODD == "repeats":
        page = page[:limit]
        cursor = max(0, first) + len(page)
    if ODD == "plus-is-space":
        page = [key.replace("+", " ") for key in page]
    token = "cursor" if ODD in ("cursor", "endless") else str(cursor)
    return {"keys": page, "next": token if cursor < OTHERS + len(keys) or ODD == "endless" and keys else None}


def do(op):
    key = op["key"]
    if op["f"] == "scan":
        return scan(key, op["limit"], op["after"])
    if op["f"] == "owners":
        return {"owners": ["n1", "7f3a"]}
    if op["f"] == "get":
        if key in reads_left:  # late: it is gone only after some reads
            reads_left[key] -= 1
        if key not in values or reads_left.get(key, 0) < 0:
            return {}
        return {"siblings": [{"value": values[key]}], "token": "dA==" if CONTEXTS else None}
    if ODD == "minimum-ttl" and op.get("ttl", 10) < 10:
        return {"kind": "fail", "error": "the TTL must be 10 s or more"}
    if op.get("ttl", 10) < 10:
        reads_left[key] = 3
    obsolete = CONTEXTS and key in values and "context" not in op
    if not obsolete or ODD == "obsolete-applied":
        values[key] = op["value"]
    return {"kind": "info" if ODD == "obsolete-info" else "fail", "error": "obsolete"} if obsolete else {}


sys.stdin.readline()
print(json.dumps({"protocol": 1, "can": ["get", "put"] + CAN, "contexts": CONTEXTS}), flush=True)
for line in sys.stdin:
    print(json.dumps({"kind": "ok", **do(json.loads(line))}), flush=True)

#!/usr/bin/env python3
"""A client that runs transactions on in-memory lists. Its argument names a bug to seed."""
import json
import sys

mistake, lists = sys.argv[1], {}
sys.stdin.readline()
print(json.dumps({"protocol": 1, "can": ["txn"]}), flush=True)
for line in sys.stdin:
    steps = json.loads(line)["args"]
    answer = {"kind": "ok", "result": steps}
    for step in steps:
        f, key, value = step
        if f == "append":
            lists[key] = lists.get(key, []) + [value]
        elif f == "w":
            answer = {"kind": "fail", "error": "there are only lists"}
        elif mistake != "no values":
            step[2] = lists.get(key)
    if mistake == "only reads":
        answer["result"] = [step for step in steps if step[0] == "r"]
    print(json.dumps(answer), flush=True)

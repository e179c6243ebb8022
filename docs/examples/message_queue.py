#!/usr/bin/env python3
"""A cartwheel workload: a queue must deliver every message that it has acknowledged."""
import itertools
import json
import random
import sys

numbers = itertools.count(1)


def generate() -> dict:
    if random.random() < 0.6:
        return {"f": "enqueue", "args": next(numbers)}
    return {"f": "dequeue"}


def check(history: list) -> dict:
    def ops(f: str, kind: str) -> list:
        return [op for op in history if op["f"] == f and op["kind"] == kind]

    last = {op["node"]: op for op in ops("peek", "ok")}  # the final read of each node
    found = {message for op in last.values() for message in op["result"]}
    found |= {op.get("result") for op in ops("dequeue", "ok")}
    acknowledged = ops("enqueue", "ok")
    missing = [op for op in acknowledged if op["args"] not in found]
    # A dequeue whose answer was lost may have removed one message.
    lost = len(missing) - len(ops("dequeue", "info"))
    if lost <= 0:
        return {"verdict": "valid", "summary": f"checked {len(acknowledged)} messages"}
    anomalies = [{
        "kind": "lost-message",
        "story": f"{op['node']} acknowledged message {op['args']}, "
                 "but it was never delivered and no node has it.",
        "ops": [op["index"]] + [read["index"] for read in last.values()],
    } for op in missing]
    summary = f"at least {lost} of {len(acknowledged)} acknowledged messages were lost"
    return {"verdict": "invalid", "summary": summary, "anomalies": anomalies}


random.seed(json.loads(sys.stdin.readline())["seed"])
print(json.dumps({"protocol": 1, "name": "queue", "guarantee": "at-least-once delivery",
                  "needs": ["enqueue", "dequeue", "peek"], "final": {"f": "peek"}}), flush=True)
for line in sys.stdin:
    request = json.loads(line)
    answer = generate() if request["do"] == "generate" else check(request["history"])
    print(json.dumps(answer), flush=True)

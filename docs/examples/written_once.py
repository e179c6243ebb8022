#!/usr/bin/env python3
"""A workload for cartwheel: every acknowledged put must be readable at the end."""
import json
import sys


def check(history: list) -> dict:
    done = [op for op in history if op["kind"] == "ok"]
    puts = {op["key"]: op for op in done if op["f"] == "put"}
    last_reads = {(op["key"], op["node"]): op for op in done
                  if op.get("phase") == "final" and op.get("key") in puts}
    if not last_reads:
        return {"verdict": "unknown", "summary": "no acknowledged put was read back"}
    anomalies = [
        {"kind": "missing-value", "key": key, "ops": [puts[key]["index"], read["index"]],
         "story": f"{node} does not return the value of {key}."}
        for (key, node), read in last_reads.items()
        if [s.get("value") for s in read.get("siblings", [])] != [puts[key]["value"]]
    ]
    return {"verdict": "invalid" if anomalies else "valid", "anomalies": anomalies}


sys.stdin.readline()  # the greeting
print(json.dumps({"protocol": 1, "needs": ["get", "put"], "rate": 20}), flush=True)
for n, line in enumerate(sys.stdin):
    request = json.loads(line)
    if request["do"] == "generate":
        answer = {"f": "put", "key": f"k{n}", "value": f"v{n}"}
    else:
        answer = check(request["history"])
    print(json.dumps(answer), flush=True)

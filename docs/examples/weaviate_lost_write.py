#!/usr/bin/env python3
"""Shows two bugs of Weaviate's replication. It needs neither cartwheel nor a library.

    weaviate_lost_write.py NODE1 NODE2 NODE3 diverge
    weaviate_lost_write.py NODE1 NODE2 NODE3 lose CONTAINER

A node is HOST:PORT. Both commands create the class LostWrite, and write at QUORUM. "diverge"
injects no fault. "lose" runs "docker pause" on the third node's CONTAINER for a few seconds.
The exit code is 1 if the bug was seen.
"""
import json
import random
import subprocess
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Optional
from urllib.error import HTTPError
from urllib.request import Request, urlopen

NODES, COMMAND = sys.argv[1:4], sys.argv[4:]
BALLAST = 60000
pool = ThreadPoolExecutor(6)


def call(node: str, path: str, body: Any = None) -> Any:
    with urlopen(Request(f"http://{node}/v1/{path}", body and json.dumps(body).encode(),
                         {"Content-Type": "application/json"})) as answer:
        return json.load(answer)


def put(node: str, keys: list, value: str, ballast: int = 0) -> None:
    """Invalid objects in the batch delay the put after it has got its timestamp."""
    objects = [{"class": "LostWrite", "id": key, "properties": {"v": value}} for key in keys]
    objects += [{"class": "LostWrite", "properties": {"v": 0}}] * ballast
    answers = call(node, "batch/objects?consistency_level=QUORUM", {"objects": objects})
    assert all(a["result"]["status"] == "SUCCESS" for a in answers[:len(keys)]), answers[0]


def finals(key: str) -> list:
    """Reads at ALL through each node, which repairs the replicas, and then once more."""
    for tries_left in range(20, -1, -1):
        try:
            objects = [call(node, f"objects/LostWrite/{key}?consistency_level=ALL")
                       for node in NODES * 2][3:]
            break
        except HTTPError as e:  # a repair met a late commit, or the paused node is not back yet
            if not tries_left:
                sys.exit(e.read().decode())
            time.sleep(1)
    return [(o["properties"]["v"], o["lastUpdateTimeUnix"]) for o in objects]


def diverge() -> Optional[str]:
    """Puts with the same timestamp reach the replicas in different orders."""
    key = str(uuid.uuid4())
    list(pool.map(lambda i: put(NODES[i % 3], [key], str(i)), range(6)))
    time.sleep(0.5)
    if len(set(values := finals(key))) > 1:
        return f"the replicas of {key} differ, with equal timestamps: {values}"
    return None


def lose() -> Optional[str]:
    """A is acknowledged before B begins. C is older than both, and commits after them."""
    *others, key = [str(uuid.uuid4()) for _ in range(200)]
    began = time.monotonic()
    put(NODES[0], [str(uuid.uuid4())], "C", BALLAST)
    takes = time.monotonic() - began
    subprocess.run(["docker", "pause", COMMAND[1]], check=True, stdout=subprocess.DEVNULL)
    try:
        slow = pool.submit(put, NODES[0], [key], "C", BALLAST)
        time.sleep(takes * random.uniform(0.1, 0.4))
        put(NODES[1], [*others, key], "A")  # the largest, so the third node commits it last
        put(NODES[1], [key], "B")
        slow.result()
    finally:
        subprocess.run(["docker", "unpause", COMMAND[1]], check=True, stdout=subprocess.DEVNULL)
    time.sleep(3)
    if all(value == "A" for value, _ in finals(key)):
        return f"{key} ends as A on all nodes, although B was acknowledged after A"
    return None


if [len(NODES), COMMAND[:1], len(COMMAND)] not in ([3, ["diverge"], 1], [3, ["lose"], 2]):
    sys.exit(__doc__)
if not any(c["class"] == "LostWrite" for c in call(NODES[0], "schema")["classes"] or []):
    call(NODES[0], "schema", {
        "class": "LostWrite", "vectorizer": "none", "vectorIndexConfig": {"skip": True},
        "properties": [{"name": "v", "dataType": ["text"]}],
        "shardingConfig": {"desiredCount": 1}, "replicationConfig": {"factor": 3}})
    time.sleep(3)  # the other nodes learn of the class
attempt = lose if COMMAND[0] == "lose" else diverge
for number in range(1, 101):
    if seen := attempt():
        sys.exit(f"attempt {number}: {seen}")
print("not seen in 100 attempts")

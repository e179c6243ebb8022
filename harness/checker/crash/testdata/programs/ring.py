"""Crashes in the way that its argument names."""
import asyncio
import ctypes
import json
import sys


def replay():
    json.loads("{")


def deliver():
    return {}["n4"]


def wrapped():
    try:
        deliver()
    except KeyError as e:
        raise RuntimeError("the worker failed") from e


def segfault():
    ctypes.string_at(8)


async def gossip():
    deliver()


async def serve():
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(gossip())


def group():
    asyncio.run(serve())


globals()[sys.argv[1]]()

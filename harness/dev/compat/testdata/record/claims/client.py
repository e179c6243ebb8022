#!/usr/bin/env python3
"""A client with all optional functions. The store is one SQLite file in the working directory.

A file named after a defect turns that on, and so does the setting "defect". A request that lacks a
documented field ends the client.
"""
import json
import os
import sqlite3
import sys
import time
import zlib

hello = json.loads(sys.stdin.readline())
can = ["get", "put", "delete", "get-local", "owners", "scan", "put-ttl", "get-fields", "put-fields"]
print(json.dumps({"protocol": 1, "can": can}), flush=True)
db = sqlite3.connect("store.db", timeout=20, isolation_level=None)
db.execute("pragma synchronous=off")
db.execute("create table if not exists kv(key primary key, value, expires)")
db.execute("create table if not exists fields(key, name, value, primary key(key, name))")


def defect(name):
    return os.path.exists(name) or (hello.get("settings") or {}).get("defect") == name


def owners(key):
    nodes = sorted(hello["nodes"])
    nodes.pop(zlib.crc32(key.encode()) % len(nodes))
    return nodes


def read(key):
    rows = db.execute("select value from kv where key=? and expires>?", (key, time.time()))
    return [{"value": value + "?" if defect("garbles") else value} for value, in rows.fetchall()]


def read_fields(key, names):
    rows = db.execute("select name, value from fields where key=?", (key,)).fetchall()
    return {name: value for name, value in rows if name in names and value is not None}


def write_fields(key, fields):
    db.execute("begin immediate")
    if defect("replaces-rows"):
        db.execute("delete from fields where key=?", (key,))
    db.executemany("replace into fields values(?,?,?)", [(key, *item) for item in fields.items()])
    db.execute("commit")


def do(op):
    f, key = op["f"], op["key"]
    if f == "put-fields":
        write_fields(key, op["fields"])
        return {}
    if f == "get-fields":
        return {"fields": read_fields(key, op["names"])}
    if f == "get-local" and "names" in op:
        return {"fields": read_fields(key, op["names"]) if hello["node"] in owners(key) else {}}
    if f == "get":
        return {"siblings": read(key)}
    if f == "get-local":
        holders = owners(key)[:1] if defect("keeps-one-copy") else owners(key)
        return {"siblings": read(key) if hello["node"] in holders else []}
    if f == "owners":
        return {"owners": owners(key)}
    if f == "scan":
        rows = db.execute("select key from kv where instr(key,?)=1 and key>? and expires>? "
                          "order by key limit ?", (key, op["after"], time.time(), op["limit"]))
        keys = [k for k, in rows.fetchall()]
        return {"keys": sorted(keys, reverse=defect("lists-backwards")),
                "next": keys[-1] if len(keys) == op["limit"] else None}
    if f == "delete":
        db.execute("delete from kv where key=?", (key,))
        db.execute("delete from fields where key=?", (key,))
        return {}
    ttl = op["ttl"] if f == "put-ttl" and not defect("never-expires") else 1e9
    db.execute("replace into kv values(?,?,?)", (key, op.get("value", ""), time.time() + ttl))
    return {}


for line in sys.stdin:
    print(json.dumps({"kind": "ok", **do(json.loads(line))}), flush=True)

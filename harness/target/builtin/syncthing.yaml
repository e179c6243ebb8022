name: syncthing
about: Syncthing, which synchronizes a folder between devices, and keeps both versions of a file if changes conflict
promises: siblings
availability: live # each device works on its own files
tried: version 1.19.2 from Debian 12's package, and version 1.30.0 built from Syncthing's Go module
packages: [syncthing, python3]
module: github.com/syncthing/syncthing/cmd/syncthing # for versions 1.x that Debian lacks
tags: [noassets] # the module lacks the generated web interface
command: [python3, /etc/node.py]
files:
  # Syncthing has no requests that read and write files. This program serves its folder by the
  # protocol of K2V.
  /etc/node.py: |
    import base64, json, os, re, subprocess, threading, time, urllib.parse, urllib.request, uuid
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
    from pathlib import Path

    HOME, FOLDER = Path("/data/home"), Path("/data/files")
    FILE_A_KEY = "{{.Settings.files}}" == "key"
    MEMBERS = '{{list "ADDRESS"}}'.split(",")
    TOKEN = "X-Garage-Causality-Token"
    own = {"id": "", "serves": False}
    writing = threading.Lock()

    def rest(method, path):
        r = urllib.request.Request("http://127.0.0.1:8384/rest/" + path, method=method,
                                   headers={"X-API-Key": "cartwheel"})
        with urllib.request.urlopen(r) as answer:
            return answer.read()

    def until(call):
        while True:
            try:
                return call()
            except (OSError, AssertionError):
                time.sleep(0.2)

    def files(key):
        """The files of a key, each with what a put has written."""
        found = {}
        names = FOLDER.glob(key + ".sync-conflict-*") if FILE_A_KEY else (FOLDER / key).glob("*")
        for name in [*names, *([FOLDER / key] if FILE_A_KEY else [])]:
            try:
                if not name.name.startswith("."): # Syncthing's own drafts
                    found[name] = json.loads(name.read_text())
            except FileNotFoundError:
                pass
        return found

    def get(key):
        all = files(key).values()
        replaced = {old for f in all for old in f["replaces"]}
        values = {f["id"]: f["value"] for f in all if f["id"] not in replaced}
        return list(values.values()), sorted(replaced | set(values))

    def sync(*paths):
        for path in paths:
            descriptor = os.open(path, os.O_RDONLY)
            try:
                os.fsync(descriptor)
            finally:
                os.close(descriptor)

    def put(key, value, seen):
        """Writes a file, and removes those that the client has seen."""
        id = uuid.uuid4().hex[:12]
        name = FOLDER / key if FILE_A_KEY else FOLDER / key / id
        name.parent.mkdir(exist_ok=True)
        draft = FOLDER.parent / id # Syncthing must not see half a file
        draft.write_text(json.dumps({"id": id, "value": value, "replaces": seen}))
        sync(draft) # Syncthing syncs only the files that it receives
        with writing:
            changed = {name}
            while True: # Syncthing may write the name at any time, which must not be overwritten
                try:
                    name.hardlink_to(draft)
                    break
                except FileExistsError:
                    changed.add(name.rename(f"{name}.sync-conflict-{uuid.uuid4().hex[:12]}"))
            sync(*{name.parent, FOLDER})
            draft.unlink()
            for old, f in files(key).items():
                if f["id"] in seen and old != name:
                    old.unlink(missing_ok=True)
                    changed.add(old)
            names = [str(n.relative_to(FOLDER)) for n in changed]
            rest("POST", "db/scan?" + urllib.parse.urlencode({"folder": "kv", "sub": names}, True))

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def key(self):
            return urllib.parse.unquote(self.path.split("?")[0].split("/")[2])

        def answer(self, status, body=b"", token=""):
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            if token:
                self.send_header(TOKEN, token)
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self):
            if self.path == "/id":
                return self.answer(200 if own["id"] else 503, own["id"].encode())
            if not own["serves"]:
                return self.answer(503)
            values, seen = get(self.key())
            if not seen:
                return self.answer(404, b'{"code": "NoSuchKey"}')
            encoded = [v if v is None else base64.b64encode(v.encode()).decode() for v in values]
            self.answer(200, json.dumps(encoded).encode(), ",".join(seen))

        def do_PUT(self):
            value = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
            if not own["serves"]: # Syncthing may be past its first scan, and not yet take requests
                return self.answer(503)
            value = None if self.command == "DELETE" else value # a tombstone is a file, too
            put(self.key(), value, [id for id in self.headers.get(TOKEN, "").split(",") if id])
            self.answer(204)

        do_DELETE = do_PUT

        def log_message(self, *_):
            pass

    def configure():
        def other(address):
            with urllib.request.urlopen(f"http://{address}:8080/id", timeout=2) as answer:
                return answer.read().decode()
        ids = {until(lambda: other(a)): a for a in MEMBERS}
        shares = "".join(f'<device id="{id}"/>' for id in ids)
        devices = "".join(f'<device id="{id}"><address>tcp://{a}:22000</address></device>'
                          for id, a in ids.items())
        (FOLDER / ".stfolder").mkdir(parents=True, exist_ok=True)
        off = "".join(f"<{o}>false</{o}>" for o in [
            "globalAnnounceEnabled", "localAnnounceEnabled", "relaysEnabled", "natEnabled",
            "crashReportingEnabled", "startBrowser"])
        (HOME / "config.xml").write_text(f"""<configuration version="35">
          <folder id="kv" path="{FOLDER}" type="sendreceive" ignorePerms="true"
            rescanIntervalS="0" fsWatcherEnabled="false">
            {shares}<maxConflicts>-1</maxConflicts><pullerPauseS>1</pullerPauseS>
          </folder>
          {devices}
          <gui enabled="true" tls="false">
            <address>127.0.0.1:8384</address><apikey>cartwheel</apikey>
          </gui>
          <options>
            <listenAddress>tcp://0.0.0.0:22000</listenAddress>{off}
            <urAccepted>-1</urAccepted><autoUpgradeIntervalH>0</autoUpgradeIntervalH>
            <reconnectionIntervalS>1</reconnectionIntervalS>
          </options>
        </configuration>""")

    def connected():
        all = json.loads(rest("GET", "system/connections"))["connections"].values()
        assert sum(c["connected"] for c in all) == len(MEMBERS) - 1

    threading.Thread(target=ThreadingHTTPServer(("", 8080), Handler).serve_forever).start()
    first = not HOME.exists()
    home = f"--home={HOME}"
    if first:
        subprocess.run(["syncthing", "generate", home], check=True)
        (HOME / "id").write_text(re.search('device id="(.+?)"', (HOME / "config.xml").read_text())[1])
    own["id"] = (HOME / "id").read_text()
    if first:
        configure()
    daemon = subprocess.Popen(["syncthing", "serve", home, "--no-browser", "--no-restart",
                               "--no-upgrade"])
    until(connected if first else lambda: rest("GET", "system/ping"))
    own["serves"] = True
    os._exit(daemon.wait()) # without it the node has ended
port: 8080
data: /data
protocol: k2v
# Syncthing drops a silent connection after 5 minutes (ReceiveTimeout in lib/protocol), but no other
# device takes over. Faults need not wait for that.
notice: 0s
# After a failed pull it pauses for pullerPauseS, 60 by default, and doubles that up to 64 times as
# long (lib/model/folder.go).
settle: 2m
events:
  connection: Established secure connection to
settings:
  files: [write, key]
meanings:
  files: with "write", each write creates a separate file; with "key", all writes of a key change the same file
published:
  - id: conflicts
    what: if three devices change a file concurrently, the two losing versions can be saved under the same file name, and one of them is then deleted
    by: found with cartwheel
    source: https://docs.syncthing.net/users/syncing.html
    test: --set files=key --workload register --nemesis none --settle 20s
    anomaly: lost-write
    defect: true
    passes: --set files=write

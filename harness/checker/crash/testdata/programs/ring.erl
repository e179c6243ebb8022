%% Crashes in the way that the called function names.
-module(ring).
-export([boot/0, server/0, start/2, init/1, handle_info/2]).

replay(File) -> {ok, Log} = file:read_file(File), Log.

deliver(Hints) -> {lists:nth(3, Hints)}.

boot() -> {replay("missing")}.

server() ->
    application:load({application, ring, [{mod, {ring, []}}]}),
    application:start(ring, permanent),
    ring ! [].

start(_, _) -> gen_server:start_link({local, ring}, ring, [], []).

init(_) -> {ok, []}.

handle_info(Hints, _) -> {noreply, deliver(Hints)}.

%% Two Erlang nodes. `sink` receives; the other sends it 64-byte messages, at most 4,096 in flight, or makes sequential requests
%% of that size, or keeps 100 requests of 64 KiB open. Prints `timed` after the warm-up, and then the results.
-module(distributed).
-export([sink/0, tell/1, ask/1, upload/1]).

-define(WINDOW, 4096).
-define(UPLOADS, 100).

sink() ->
    register(sink, self()),
    io:format("ready~n"),
    served(0).

served(N) ->
    receive
        {tick, _, _} -> served(N + 1);
        {credit, From, K} -> From ! {credit, K}, served(N);
        {upload, From, _} -> From ! stored, served(N);
        {find, From} -> From ! {found, self()}, served(N);
        {call, From, Ref, Data} -> From ! {Ref, Data}, served(N)
    end.

tell([Sink, Count]) ->
    N = list_to_integer(Count),
    To = found(Sink),
    Message = {tick, 42, binary:copy(<<7>>, 64)},
    self() ! {credit, ?WINDOW div 2},
    self() ! {credit, ?WINDOW div 2},
    send(To, Message, N div 4, 0),
    _ = call(To),
    io:format("timed~n"),
    Began = erlang:monotonic_time(nanosecond),
    send(To, Message, N, 0),
    _ = call(To),
    Took = erlang:monotonic_time(nanosecond) - Began,
    io:format("{\"rate\":~w}~n", [round(N * 1.0e9 / Took)]).

%% After half a window the sender asks for that credit back, and continues with the other half.
send(_, _, N, 0) when N =< 0 -> ok;
send(To, M, N, 0) -> receive {credit, K} -> send(To, M, N, K) end;
send(To, M, N, 1) -> To ! M, To ! {credit, self(), ?WINDOW div 2}, send(To, M, N - 1, 0);
send(To, M, N, C) -> To ! M, send(To, M, N - 1, C - 1).

ask([Sink, Count]) ->
    N = list_to_integer(Count),
    To = found(Sink),
    _ = [call(To) || _ <- lists:seq(1, N div 4)],
    io:format("timed~n"),
    Sorted = lists:sort([call(To) || _ <- lists:seq(1, N)]),
    At = fun(Q) -> lists:nth(1 + trunc(N * Q), Sorted) / 1000 end,
    io:format("{\"p50\":~w,\"p99\":~w}~n", [At(0.5), At(0.99)]).

upload([Sink, Count]) ->
    N = list_to_integer(Count),
    To = found(Sink),
    Message = {upload, self(), binary:copy(<<7>>, 65536)},
    uploaded(To, Message, N div 4, 0),
    io:format("timed~n"),
    Began = erlang:monotonic_time(nanosecond),
    uploaded(To, Message, N, 0),
    Took = erlang:monotonic_time(nanosecond) - Began,
    io:format("{\"rate\":~w}~n", [round(N * 1.0e9 / Took)]).

uploaded(_, _, 0, 0) -> ok;
uploaded(To, M, N, Open) when N > 0, Open < ?UPLOADS -> To ! M, uploaded(To, M, N - 1, Open + 1);
uploaded(To, M, N, Open) -> receive stored -> uploaded(To, M, N, Open - 1) end.

%% A process identifier is cheaper to send to than a name.
found(Sink) ->
    {sink, list_to_atom(Sink)} ! {find, self()},
    receive {found, To} -> To end.

call(To) ->
    Ref = make_ref(),
    Began = erlang:monotonic_time(nanosecond),
    To ! {call, self(), Ref, <<7:512>>},
    receive {Ref, _} -> erlang:monotonic_time(nanosecond) - Began end.

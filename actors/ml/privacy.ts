/**
 * ONNX Runtime gives each machine an id and reports its use to Microsoft, unless this variable is set when it starts. A detector
 * must talk to nobody whom its topology does not name.
 *
 * Native code sees only what the main thread puts into the environment. So the settings of `ml` import this file, which the main
 * thread reads before it starts the actor, and so does the session, for programs that open a model themselves.
 */
process.env.ORT_DISABLE_TELEMETRY = '1';

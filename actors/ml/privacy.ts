/**
 * ONNX Runtime gives each machine an id and reports its use to Microsoft, unless this variable is set when it starts. A detector must
 * contact only the hosts that its topology names. Native code sees only variables that the main thread sets, so this file is imported
 * by the config of `ml`, which the main thread loads before it starts the actor. The session also imports it, for programs that open a
 * model themselves.
 */
process.env.ORT_DISABLE_TELEMETRY = '1';

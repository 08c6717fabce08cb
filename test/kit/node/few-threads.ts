/**
 * Settings that make actors share threads, for tests that do not depend on the thread layout. Each thread costs 0.2 s of CPU time
 * at every start, and 15 MB. Tests that kill threads or act as a user keep the default layout.
 */

/** Returns the `--set` lines that move actors onto a host actor's thread. All actors are given by path. */
const sharing = (threads: { readonly [host: string]: readonly string[] }): readonly string[] =>
  Object.entries(threads).flatMap(([host, guests]) =>
    guests.map((guest) => `${guest}.thread=.${host}`),
  );

const OF_DETECTION = [
  'features',
  'engines.rules',
  'engines.math',
  'engines.ml',
  'ensemble',
  'signer',
].map((name) => `detection.${name}`);

/** Runs config/local.yaml on 7 threads instead of 12, for tests in which API requests must not slow down other actors. */
export const ONE_DETECTION_THREAD = sharing({ 'detection.telemetry': OF_DETECTION });

/** Runs config/local.yaml on 4 threads instead of 12. The embedded database and the validators keep their own. */
export const FEW_THREADS = [
  ...ONE_DETECTION_THREAD,
  ...sharing({ bus: ['enforcer', 'feedback', 'audit', 'api', 'dashboard'] }),
];

/** Thread sharing for the topologies that `cluster` starts, by kind of process. */
export const FEW_THREADS_EACH = {
  validator: sharing({ bus: ['persistence', 'api'] }),
  enforcer: sharing({ bus: ['enforcer', 'api'] }),
  detector: sharing({ 'detection.telemetry': OF_DETECTION, bus: ['feedback', 'audit', 'api'] }),
} as const;

/** Thread sharing for the center and both sites of config/sites.yaml. */
export const FEW_THREADS_OF_SITES = sharing({
  bus: ['feedback', 'audit', 'api', 'dashboard'],
  'north.sensor.telemetry': ['features', 'ensemble', 'signer'].map(
    (name) => `north.sensor.${name}`,
  ),
  'south.sensor.telemetry': ['features', 'ensemble', 'signer'].map(
    (name) => `south.sensor.${name}`,
  ),
});

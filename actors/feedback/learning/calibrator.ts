/** Keeps the calibration of each threat until a verdict changes, because working it out reads all verdicts. */
import type { Store } from '#native/store.ts';
import { type Band, bandAt, calibrationOf } from './calibration.ts';
import { evidenceIn } from './evidence.ts';

export type Calibrator = {
  bandOf(threat: string, confidence: number): Band | undefined;
  /** Call this after writing a verdict through the same store. Writes by `judge`, another process, are detected automatically. */
  forget(): void;
};

export const openCalibrator = (store: Pick<Store, 'statement'>): Calibrator => {
  const evidence = evidenceIn(store);
  const version = store.statement<[], { readonly data_version: number }>('PRAGMA data_version');
  const known = new Map<string, readonly Band[]>();
  let knownVersion = 0;
  return {
    bandOf: (threat, confidence) => {
      const current = version.get()!.data_version;
      if (current !== knownVersion) known.clear();
      knownVersion = current;
      const bands = known.get(threat) ?? calibrationOf(evidence.verdicts(threat));
      known.set(threat, bands);
      return bandAt(bands, confidence);
    },
    forget: () => known.clear(),
  };
};

/**
 * The longest that a test waits for anything. It only guards against a hang: however busy the machine, the awaited event happens
 * or its process exits. It is a little below the test timeout (vitest.config.ts), so that the error names what was awaited.
 */
export const PATIENCE_MS = 880_000;

/** Structured logging: one JSON object per line, with the level, the time and the actor that logged it. */
import { pino } from 'pino';
import type { LogFields, LogLevel } from './actor.ts';
import { openLines } from './lines.ts';
import { redact } from './topology/secrets.ts';

export type Log = {
  /** `actor` is the tree path, or `runtime`. Secrets among the fields are masked. */
  readonly write: (level: LogLevel, actor: string, text: string, fields?: LogFields) => void;
  /** Writes out buffered lines. Call it before the process ends. */
  readonly flush: () => void;
};

/** `fd` is 1 or 2; lines below `level` are dropped. */
export const openLog = (node: string, level: LogLevel, fd: number): Log => {
  // Pino's own destination is not used: while a disk is full, it keeps every line in memory and never finishes.
  const lines = openLines(fd);
  const logger = pino(
    {
      level,
      base: { node },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    lines,
  );
  return {
    write: (severity, actor, text, fields = {}) => {
      const lost = lines.takeLost();
      if (lost > 0)
        logger.warn({ actor: 'runtime', lost }, 'lines of the log could not be written');
      const known = redact(fields) as object;
      logger[severity]({ actor, ...known }, String(redact(text)));
    },
    flush: lines.flush,
  };
};

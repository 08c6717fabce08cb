/** What somebody has done, for tests. */
import { config } from '#actors/audit/config.ts';
import { type Deed, entryOf } from '#actors/audit/entry.ts';
import { type LogFile, openLogFile, piecesOf } from '#actors/audit/log-file.ts';
import { crypto } from '#native/crypto.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';

export const deed = (about: Partial<Deed> = {}): Deed => ({
  ...{ atMs: 1_800_000_000_000, who: 'ada', role: 'operator', via: 'api', from: '10.0.0.7' },
  ...{ action: 'policy.add', target: '203.0.113.9', outcome: 'done', reason: 'a scan' },
  ...{ request: 'r-1', ...about },
});

export const openLog = (folder: string, settings: object = {}): Promise<LogFile> =>
  openLogFile(folder, config.parse(settings), keys.detector, crypto);

/** Writes so many entries behind those that are there, each by itself. */
export const writeEntries = async (log: LogFile, fromSeq: number, count: number): Promise<void> => {
  for (let seq = fromSeq; seq < fromSeq + count; seq++) {
    await log.append([entryOf(deed({ target: `policy ${seq}` }), seq, 'n1')]);
  }
};

export const linesIn = async (file: string): Promise<readonly string[]> =>
  (await Array.fromAsync(piecesOf(file))).flatMap(({ lines }) => lines);

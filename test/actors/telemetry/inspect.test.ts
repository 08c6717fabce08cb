import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { usableFiles } from '#actors/telemetry/inspect.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';
import { block, enhancedPacket, interfaceBlock, sectionHeader } from '#test/kit/traffic/packets.ts';

const SECRETS = 10;

test.each([
  ['plain', (bytes: Uint8Array) => bytes],
  ['gzip', gzipSync],
  ['zstd', zstdCompressSync],
])('%s captures that begin with many TLS secrets are sorted by their packets', (_, pack) => {
  const folder = logFolder();
  const head = [
    ...sectionHeader(),
    ...interfaceBlock(1),
    ...block(SECRETS, [...randomBytes(300_000)]),
  ];
  for (const [name, us] of Object.entries({ 'x.pcapng0': 9n, 'x.pcapng1': 5n })) {
    writeFileSync(
      path.join(folder, name),
      pack(Uint8Array.from([...head, ...enhancedPacket(0, us, [0])])),
    );
  }
  expect(usableFiles({ kind: 'pcap', path: folder })).toMatchObject({
    value: { files: [{ firstUs: 5 }, { firstUs: 9 }] },
  });
});

/** Many receivers authenticate a webhook by a token in its URL, so whoever sees the URL can send false alerts. */
import { expect, test } from 'vitest';
import { bounded } from '#runtime/control/bounded.ts';
import { encodeValue } from '#runtime/flight/encode.ts';
import { effectiveDocument, effectiveSettings } from '#runtime/topology/effective.ts';
import { loadText } from '#runtime/topology/load.ts';

const BOUNDS = { depthMax: 5, entriesMax: 20, textMax: 200, valuesMax: 50 };

test.each(['/hooks/hunter2', '?sig=hunter2'])(
  'of a URL that ends in %s, settings, inspect and crash reports show only the server',
  async (rest) => {
    const config = { webhook: { url: `https://alerts.example:8443${rest}`, secretFile: 'secret' } };
    const bus = { name: 'bus', actor: 'bus', config: { driver: 'embedded' } };
    const supervise = { children: [bus, { name: 'notify', actor: 'notify', config }] };
    const text = JSON.stringify({ node: { name: 'one' }, genesis: { create: true }, supervise });
    const loaded = await loadText('one.yaml', text, { env: {} });
    if (!loaded.ok) throw new Error(JSON.stringify(loaded.error));
    const views = [effectiveDocument(loaded.value), effectiveSettings(loaded.value)];
    for (const shown of [...views, bounded({ config }, BOUNDS), encodeValue({ config })]) {
      expect.soft(JSON.stringify(shown)).not.toContain('hunter2');
      expect.soft(JSON.stringify(shown)).toContain('"https://alerts.example:8443/***"');
    }
  },
);

/** Short RDP sessions with and without a login. The sizes are those of FreeRDP and Python's ssl; traffic and labels are generated. */
import { expect, test } from 'vitest';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { talk } from '#test/lab/talk.ts';

const [HANDSHAKE, CHANGE, ALERT, DATA] = [
  '\x16\x03\x03',
  '\x14\x03\x03',
  '\x15\x03\x03',
  '\x17\x03\x03',
];
/** A segment's size and first bytes. The server's have negative sizes. */
type Segments = readonly (readonly [number, string])[];

const REQUEST: Segments = [
  [19, '\x03\0\0\x13\x0e\xe0\0\0\0\0\0\x01'],
  [-19, '\x03\0\0\x13\x0e\xd0\0\0\0\0\0\x02'],
];
const HANDSHAKES: readonly [string, Segments][] = [
  [
    'TLS 1.2',
    [
      [138, HANDSHAKE],
      [-1_155, HANDSHAKE],
      [158, HANDSHAKE],
      [-226, HANDSHAKE],
    ],
  ],
  [
    'TLS 1.3',
    [
      [517, HANDSHAKE],
      [-1_312, HANDSHAKE],
      [80, CHANGE],
    ],
  ],
];

const actionsAfter = async (segments: Segments): Promise<string[]> => {
  const incidents = await incidentsOf((scene) => {
    for (let k = 0; k < 40; k += 1) {
      const ends = { client: scene.inside(3), server: scene.inside(10 + k), port: 3_389 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs + k * 200_000 });
      line.open();
      for (const [bytes, text] of [...REQUEST, ...segments])
        line.say(bytes > 0 ? 'client' : 'server', Math.abs(bytes), text);
      line.close('client');
    }
  });
  return incidents.filter(({ threat }) => threat === 'brute_force').map(({ action }) => action);
};

test.each(HANDSHAKES)(
  '%s: a monitor that reads certificates tries no password',
  async (_, handshake) => {
    expect(await actionsAfter(handshake)).toEqual([]);
    expect(await actionsAfter([...handshake, [-255, DATA], [85, ALERT], [-85, ALERT]])).toEqual([]);
  },
);

test.each(HANDSHAKES)('%s: a client that answers the challenge does', async (_, handshake) => {
  const login: Segments = [
    [115, DATA],
    [-184, DATA],
    [449, DATA],
    [-24, DATA],
    [24, DATA],
  ];
  expect(await actionsAfter([...handshake, ...login])).toEqual(['drop']);
});

test('guesses at VNC are not taken for such checks if only the client is captured', async () => {
  const incidents = await incidentsOf((scene) => {
    scenarioNamed('vnc').make(scene);
    const { from } = scene.packets[0]!;
    const sent = scene.packets.filter((one) => one.from === from);
    scene.packets.splice(0, scene.packets.length, ...sent);
  });
  expect(incidents).toMatchObject([{ threat: 'brute_force' }]);
});

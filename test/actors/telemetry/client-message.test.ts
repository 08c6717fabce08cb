/** The hash of a client's message covers everything that can hold credentials, and nothing that changes without them. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { putMessage } from '#actors/telemetry/capture/client-message.ts';
import { PACKET } from '#proto/flow-batch.ts';

const hashOf = (text: string): number => {
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
  const out = new DataView(new ArrayBuffer(PACKET.size));
  putMessage(new DataView(bytes.buffer), 0, bytes.length, bytes.length, out, 0);
  return out.getUint32(PACKET.offset.domainHead, true);
};

const { fromCharCode: chars } = String;
const field = (text: string): string => chars(0, text.length) + text;

/** `head` is the protocol's name and version, the flags, the keep-alive interval and any properties. */
const connect = (head: string, id: string, ...fields: string[]): string => {
  const body = head + [id, ...fields].map(field).join('');
  const length = body.length < 128 ? chars(body.length) : chars(0x80 | (body.length & 0x7f), 1);
  return `\x10${length}${body}`;
};
const withProperties = (properties: string): string =>
  `${field('MQTT')}\x05\xc2\0\x3c${chars(properties.length)}${properties}`;
const HEADS = [
  `${field('MQIsdp')}\x03\xc2\0\x3c`,
  `${field('MQTT')}\x04\xc2\0\x3c`,
  withProperties('\x21\0\x14'),
];

test.each(HEADS)('only the client identifier of an MQTT CONNECT is left out: %#', (head) => {
  const usual = hashOf(connect(head, 'a', 'ann', 'secret'));
  for (const id of ['', 'b', 'c'.repeat(150)])
    expect(hashOf(connect(head, id, 'ann', 'secret'))).toBe(usual);
  expect(hashOf(connect(head, 'a', 'bob', 'secret'))).not.toBe(usual);
  expect(hashOf(connect(head, 'a', 'ann', 'secrex'))).not.toBe(usual);
  expect(hashOf(connect(head, 'a'))).toBe(hashOf(connect(head, 'b')));
});

test.each([10, 140])(
  '%d bytes of authentication data in the properties of MQTT 5 count',
  (bytes) => {
    const [one, other] = ['x', 'y'].map((last) => {
      const data = `\x16${field('s'.repeat(bytes) + last)}`;
      return hashOf(connect(withProperties(data), 'a'));
    });
    expect(one).not.toBe(other);
  },
);

const bind = (lengthForm: string, id: string, password: string): string => {
  const login = `\x02\x01\x03\x04\x06cn=ann\x80${chars(password.length)}${password}`;
  const body = `\x02${chars(id.length)}${id}\x60${chars(login.length)}${login}`;
  return `\x30${lengthForm}${chars(body.length)}${body}`;
};

test.each(['', '\x81', '\x84\0\0\0'])(
  'only the number of an LDAP message is left out: %#',
  (form) => {
    const usual = hashOf(bind(form, '\x01', 'secret'));
    for (const id of ['\x02', '\0\x80', '\x01\x02\x03\x04'])
      expect(hashOf(bind(form, id, 'secret'))).toBe(usual);
    expect(hashOf(bind(form, '\x01', 'secrex'))).not.toBe(usual);
    expect(hashOf(bind(form, 'guess', 'secret'))).not.toBe(usual);
  },
);

test('any bytes, cut anywhere, have a hash', () => {
  const begins = fc.constantFrom(
    '',
    '0',
    '0\x84\0\0\0\x10\x02',
    '0\x0c\x02\x01',
    ...HEADS.flatMap((head) => [`\x10\x20${head}`, `\x10\x80\x01${head.slice(0, 7)}`]),
  );
  const rests = fc.array(fc.oneof(fc.nat(6), fc.nat(255)), { maxLength: 30 });
  fc.assert(
    fc.property(begins, rests, (begin, rest) => {
      const text = begin + chars(...rest);
      for (let end = 1; end <= text.length; end += 1)
        expect(hashOf(text.slice(0, end))).not.toBe(0);
    }),
    { seed: 7, numRuns: 500 },
  );
});

/** An incident names the protocol and ports of the attack, not those of the target's other traffic. */
import { expect, test } from 'vitest';
import { subjectOf, windowSubject } from '#actors/ensemble/subjects.ts';
import { WINDOW, WINDOW_SIDES } from '#proto/flow-batch.ts';

type Counts = { readonly [field in keyof typeof WINDOW.set]?: number };

/** A download and some requests over TCP to port 80, which most packets of the target belong to. */
const BUSY: Counts = {
  ...{ packets: 6000, tcpPackets: 6000, flows: 50, synOnly: 50, handshakes: 50 },
  ...{ topPort: 80, topPortShare: 0.95 },
};

const subjectWith = (counts: Counts) => {
  const view = new DataView(new ArrayBuffer(WINDOW.size));
  for (const [field, count] of Object.entries({ ...BUSY, ...counts })) {
    WINDOW.set[field as keyof typeof WINDOW.set](view, 0, count);
  }
  WINDOW.set.side(view, 0, WINDOW_SIDES.indexOf('destination'));
  return windowSubject(view, 0);
};

test('a flood of UDP beside a busy TCP service is one of UDP, and not of that port', () => {
  const flood = { packets: 8000, udpPackets: 2000, unansweredUdp: 2000, flows: 2050 };
  expect(subjectWith(flood)).toMatchObject({ protocol: 'udp', ports: [] });
});

test('a flood of ICMP beside it is one of ICMP', () => {
  const flood = { packets: 8000, icmpPackets: 2000, flows: 2050 };
  expect(subjectWith(flood)).toMatchObject({ protocol: 'icmp', ports: [] });
});

test('a flood of SYNs is one of TCP to their port, and proves no source', () => {
  const flood = { packets: 8000, tcpPackets: 8000, synOnly: 2050, flows: 2050 };
  const { protocol, ports, proof } = subjectWith(flood);
  expect([protocol, ports]).toEqual(['tcp', [80]]);
  expect(proof.handshakeShare).toBeLessThan(0.1);
});

test('a flood of completed connections is one of TCP, though some datagrams stay unanswered', () => {
  const subject = subjectWith({ packets: 6020, udpPackets: 20, unansweredUdp: 20 });
  expect(subject).toMatchObject({ protocol: 'tcp', ports: [80], proof: { handshakeShare: 1 } });
});

test('guessing passwords is about the port where one logs in, a flood of the same window is not', () => {
  const flood = { packets: 8000, udpPackets: 2000, unansweredUdp: 2000, flows: 2050 };
  const subject = subjectWith({ ...flood, authSessions: 12, authPort: 22 });
  expect(subjectOf('brute_force', subject)).toMatchObject({ protocol: 'tcp', ports: [22] });
  expect(subjectOf('ddos', subject)).toMatchObject({ protocol: 'udp', ports: [] });
});

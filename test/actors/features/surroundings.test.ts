/** What the meter knows of the two ends of a flow from what happened before (proto/context.ts). */
import { expect, test } from 'vitest';
import {
  contextOfPlace,
  hearEnd,
  hearName,
  newIntroductions,
} from '#actors/features/meter/introductions.ts';
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { FLOW, PACKET, QUESTION, recordsOf } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { networkAt } from '#proto/named-networks.ts';

const ME = '10.0.0.20';
const SITE = '203.0.113.9';

const packetTo = (to: string): DataView => {
  const view = recordsOf(new Uint8Array(PACKET.size));
  PACKET.address.source(view, 0).set(parseIp('10.0.0.1')!);
  PACKET.address.destination(view, 0).set(parseIp(to)!);
  return view;
};

const listen = () => {
  const heard = newIntroductions();
  const hear = (atS: number, network: number, bits: number, domain = 0): void => {
    const view = packetTo(ME);
    PACKET.set.tcpSequence(view, 0, network);
    PACKET.set.domainHead(view, 0, domain);
    hearName(heard, view, 0, QUESTION.asked | QUESTION.answer | bits, atS * 1e6);
  };
  const site = networkAt(packetTo(SITE), PACKET.offset.destination);
  return {
    answer: (atS: number, bits = 0): void => hear(atS, site, bits),
    lose: (atS: number, domain: number, bits: number = QUESTION.cheap): void =>
      hear(atS, 0, QUESTION.noSuchName | bits, domain),
    context: (): number => contextOfPlace(heard, packetTo(SITE), PACKET.offset.destination),
    /** Ends the flow, and returns its final context and doubts. */
    end: (clues: number, doubts = 0, atS = 0): readonly [context: number, doubts: number] => {
      const view = recordsOf(new Uint8Array(FLOW.size));
      FLOW.address.source(view, 0).set(parseIp(ME)!);
      FLOW.address.destination(view, 0).set(parseIp(SITE)!);
      FLOW.set.protocol(view, 0, 6);
      FLOW.set.clues(view, 0, clues);
      FLOW.set.doubts(view, 0, doubts);
      FLOW.set.firstUs(view, 0, atS * 1e6);
      FLOW.set.lastUs(view, 0, (atS + 60) * 1e6);
      hearEnd(heard, view, 0);
      return [FLOW.get.context(view, 0), FLOW.get.doubts(view, 0)];
    },
  };
};

test('the newest name says whose a place is', () => {
  const { answer, context } = listen();
  expect(context()).toBe(0);
  answer(1, QUESTION.maker);
  expect(context()).toBe(CONTEXT.maker);
  answer(2, QUESTION.cheap);
  expect(context()).toBe(CONTEXT.cheap);
  answer(3);
  expect(context()).toBe(0);
});

test('a name is searched for where three cheap ones before it do not exist', () => {
  const after = (lost: number, lastS: number, bits?: number): number => {
    const { lose, answer, context } = listen();
    for (let i = 0; i < lost; i += 1) lose(i, 100 + i, bits);
    answer(lastS);
    return context();
  };
  expect(after(3, 10)).toBe(CONTEXT.searched);
  expect(after(2, 10)).toBe(0);
  expect(after(3, 60)).toBe(0);
  // An ad blocker returns NXDOMAIN for dozens of names, but few of those are cheap domains.
  expect(after(30, 40, 0)).toBe(0);
});

test('somebody sits at a host once it has browsed, and not where programs call', () => {
  const { answer, end } = listen();
  const browser = CLUE.hello;
  expect(end(browser)).toEqual([0, 0]);
  answer(1);
  expect(end(CLUE.hello, DOUBT.tool)).toEqual([0, DOUBT.tool]);
  expect(end(CLUE.asks | CLUE.looks, DOUBT.stated)).toEqual([0, DOUBT.stated]);
  expect(end(browser)).toEqual([CONTEXT.person, 0]);
  expect(end(CLUE.unheard)).toEqual([CONTEXT.person, 0]);
});

test('a host that asks for its own address during a conversation knows it there', () => {
  const { answer, end } = listen();
  answer(100, QUESTION.ownAddress);
  expect(end(CLUE.unheard, 0, 70)).toEqual([0, DOUBT.knowsItself]);
  expect(end(CLUE.unheard, 0, 20)).toEqual([0, 0]);
});

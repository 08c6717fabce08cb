/** Creates the next incarnation of an actor: its mailbox, and its ends of the lanes as its predecessor left them. */
import { unchoke } from '#native/lanes/choking.ts';
import type { Declaration } from '#native/lanes/fields.ts';
import { Hand } from '#native/lanes/hand.ts';
import { Lane } from '#native/lanes/lane.ts';
import { compile } from '#native/lanes/layout.ts';
import { openAsksOf } from '../mailbox/asks.ts';
import { Confirmations } from '../mailbox/confirmations.ts';
import { poisonOf } from '../mailbox/fall.ts';
import type { Host } from '../mailbox/host.ts';
import type { Identity } from '../mailbox/identity.ts';
import { Mailbox } from '../mailbox/mailbox.ts';
import { warnOfAsync, warnOfDeclaration, warnOfMisplaced } from '../mailbox/misuse.ts';
import { COURIER } from '../mailbox/program-questions.ts';
import { Receipts } from '../mailbox/receipts.ts';
import { type OutLane, Routes } from '../mailbox/routes.ts';
import type { Directory } from '../mailbox/services.ts';
import { lanesOf } from '../mailbox/unheard.ts';
import { loadsIn } from '../mailbox/work.ts';
import type { ActorPlace } from '../system/directory.ts';
import type { LinkTable } from '../system/link-table.ts';
import { addresseesOf, servicesOf } from '../system/sendings.ts';
import type { Link, ThreadSetup } from '../system/thread.ts';
import type { Loaded } from './loading.ts';
import type { Machine } from './shell.ts';

export type Lanes = {
  readonly links: LinkTable;
  readonly directory: Directory | undefined;
  /** Called with places that have been taken or vacated at run time. */
  admitted?: (places: readonly ActorPlace[]) => void;
  /** Called with actors that this thread no longer refers to, before their places are freed. */
  parted?: (actors: readonly number[]) => void;
  /** Creates a lane to an actor that has none from `from` yet. Without a declaration, the lane carries only answers. */
  lay(from: number, to: number, declaration: Declaration | undefined): Link;
};

export type Birthplace = {
  readonly host: Host;
  readonly machine: Machine;
  readonly setup: ThreadSetup;
  readonly wiring: Lanes;
};

type Ground = Pick<Birthplace, 'machine' | 'setup'>;

const laneOf = ({ setup, machine }: Ground, link: Link): Lane => {
  const threadOf = (actor: number): number => setup.places[actor]!.thread;
  const ends = { index: link.from, from: threadOf(link.from), to: threadOf(link.to) };
  return new Lane(link.memory, ends, machine.wakers, machine.pool, link.depthMax);
};

const outputOf = (ground: Ground, link: Link, lane = laneOf(ground, link)): OutLane => {
  const { onFull, answersOnly, confirmed } = link;
  lane.receiver = link.to;
  const known = confirmed && { confirmed: new Confirmations(confirmed) };
  return { lane, onFull, answersOnly, ...known };
};

/** Opens the actor's outgoing lanes where its previous incarnation has left them. */
const outputsOf = (place: Birthplace, index: number): Map<number, OutLane> => {
  const lanes = new Map<number, OutLane>();
  for (const link of place.wiring.links.from(index)) {
    const out = outputOf(place, link);
    out.lane.resume();
    lanes.set(link.to, out);
  }
  return lanes;
};

/** Attaches a new incoming lane to an actor, or upgrades an existing one to carry more than answers. */
export const attachInput = (
  ground: Ground,
  { inputs, receipts, routes }: Pick<Identity, 'inputs' | 'receipts' | 'routes'>,
  link: Link,
): void => {
  const lanes = lanesOf(inputs);
  const known = lanes.find((lane) => lane.control.buffer === link.memory);
  const lane = known ?? laneOf(ground, link);
  if (known === undefined) {
    lane.recover();
    unchoke(lane);
    if (link.from === link.to) lane.twin = routes.lanes.get(link.to)?.lane;
    lanes.push(lane);
  }
  const { confirmed } = link;
  if (confirmed !== undefined) {
    receipts.addSender(link.from, lane.from, new Confirmations(confirmed));
  }
};

const routesOf = (place: Birthplace, { resident, actor }: Loaded): Routes => {
  const { machine, setup, wiring } = place;
  const { index, config } = resident;
  const lanes = outputsOf(place, index);
  const addressees = addresseesOf(actor, config);
  // A stand-in may send to any actor, because the remote actor has already checked the destination. So may the program.
  const sendsForOthers = setup.places[index]!.at !== undefined || actor.self.name === COURIER;
  const lay = (to: number, declaration: Declaration | undefined): OutLane | undefined => {
    const isKnown = declaration === undefined || addressees.has(declaration);
    if (!isKnown && !sendsForOthers) return undefined;
    const known = lanes.get(to)?.lane;
    const link = wiring.lay(index, to, declaration);
    if (known !== undefined) known.depthMax = link.depthMax;
    const out = outputOf(place, link, known);
    lanes.set(to, out);
    return out;
  };
  const { path } = setup.places[index]!;
  return new Routes(setup.places, path, machine.register, lanes, lay, loadsIn(setup));
};

export const mailboxOf = (place: Birthplace, loaded: Loaded): Mailbox => {
  const { host, machine, setup, wiring } = place;
  const { resident, actor, metrics } = loaded;
  const { index, config, module, stashMax, attempts } = resident;
  const { path, at } = setup.places[index]!;
  const received = wiring.links.to(index);
  const hand = new Hand(setup.hands, index, attempts);
  hand.ownStep(false); // The previous incarnation may have died with this flag set.
  machine.pool.reserve?.readmit(index);
  const routes = routesOf(place, loaded);
  const poison = poisonOf(hand, received);
  const ends = { inputs: [] as Lane[], receipts: new Receipts(), routes };
  for (const link of received) attachInput(place, ends, link);
  const who: Identity = {
    ...{ index, path, metrics, hand, stashMax, module, config, ...ends },
    onlyForwards: at !== undefined || resident.keeps !== undefined,
    directory: wiring.directory!,
    incarnation: machine.register.incarnation(index),
    openAsks: openAsksOf(setup.openAsks, index),
    ...servicesOf(actor, config),
  };
  const mailbox = new Mailbox(host, who, actor, actor.core.init(config));
  warnOfAsync(host, mailbox);
  warnOfDeclaration(host, mailbox);
  warnOfMisplaced(host, mailbox);
  if (at === undefined) mailbox.evacuation.resume();
  if (poison !== undefined) {
    mailbox.out.readTrace(poison.header, 0);
    const kind = compile(actor.self.declaration).kinds[poison.kind] ?? '';
    host.dead(mailbox, 'poison', `#${poison.from}`, kind);
  }
  return mailbox;
};

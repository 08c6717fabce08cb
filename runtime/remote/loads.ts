/**
 * Lets `least-loaded` routing see the load of pool members on another node. This node counts the tells that it sends to each member.
 * The member's node reports how many of them it has forwarded, minus all messages that are queued for the member or being handled. The
 * difference is the member's load. It rises as soon as a message is sent, so a late report cannot direct a whole burst to one member.
 * A member that is not running has the maximum load.
 */
import type { Stage } from './stage.ts';
import { type Item, plainItem } from './wire.ts';

/** The polling interval. Polling starts when a member gets a tell or ends, and stops when it is running and idle. */
const LOOK_MS = 5;
const LOAD_MAX = 0x7fffffff;
/** The `kind` of a report on a member that is not running. Earlier releases ignore it. */
const DOWN = 1;

/** Requests are not counted, because their senders track open requests more accurately. */
const toldIn = ({ what, n }: Item): number => (what === 'records' ? n : Number(what === 'tell'));

type Theirs = { told: number; done: number; isDown: boolean };
type Ours = { passed: number; reported: number; isDown: boolean };

export class Loads {
  private readonly stage: Stage;
  private readonly send: (item: Item) => void;
  private readonly theirs = new Map<number, Theirs>();
  private readonly ours = new Map<number, Ours>();
  /** Local members that were busy or down at the last poll, or have received work since. */
  private readonly working = new Set<number>();
  private looking: NodeJS.Timeout | undefined;

  constructor(stage: Stage, send: (item: Item) => void) {
    this.stage = stage;
    this.send = send;
  }

  /** A session begins. `reported` are the members that the other node reports on; undefined if its release knows no reports. */
  begin(reported: readonly number[] | undefined): void {
    if (reported === undefined) return;
    for (const member of this.stage.balanced()) {
      this.ours.set(member, { passed: 0, reported: 0, isDown: false });
      this.report(member);
    }
    for (const member of reported) {
      this.theirs.set(member, { told: 0, done: 0, isDown: false });
      this.stage.setLoad(member, 0);
    }
  }

  end(): void {
    for (const member of this.theirs.keys()) this.stage.setLoad(member, 0);
    for (const all of [this.theirs, this.ours, this.working]) all.clear();
  }

  /** A message leaves for an actor of the other node. */
  sent(item: Item): void {
    const member = this.theirs.get(item.to);
    if (member === undefined) return;
    member.told += toldIn(item);
    this.show(item.to, member);
  }

  /** The other node has reported on one of its members. */
  heard(actor: number, { n, kind }: Item): void {
    const member = this.theirs.get(actor);
    if (member === undefined) return;
    member.done = n;
    member.isDown = kind === DOWN;
    this.show(actor, member);
  }

  /** A message of the other node has been passed on to an actor here. */
  passed(to: number, item: Item): void {
    const member = this.ours.get(to);
    if (member === undefined || toldIn(item) === 0) return;
    member.passed += toldIn(item);
    this.working.add(to);
    this.lookSoon();
  }

  /** Reports changes in a local pool member's load to the peer, and keeps polling while the load may still change. */
  report(actor: number): void {
    const member = this.ours.get(actor);
    if (member === undefined) return;
    const work = this.stage.workOf(actor);
    const done = member.passed - work;
    const isDown = !this.stage.isUp(actor);
    if (done !== member.reported || isDown !== member.isDown) {
      this.send(plainItem('load', actor, { n: done, kind: isDown ? DOWN : 0 }));
    }
    member.reported = done;
    member.isDown = isDown;
    if (work === 0 && (!isDown || this.stage.isGone(actor))) return void this.working.delete(actor);
    this.working.add(actor);
    this.lookSoon();
  }

  private show(actor: number, { told, done, isDown }: Theirs): void {
    this.stage.setLoad(actor, isDown ? LOAD_MAX : Math.min(LOAD_MAX, Math.max(0, told - done)));
  }

  private lookSoon(): void {
    this.looking ??= setTimeout(() => this.look(), LOOK_MS).unref();
  }

  private look(): void {
    this.looking = undefined;
    for (const actor of this.working) this.report(actor);
  }
}

/** The dead letters of a system: those that its actors have counted, and messages whose receiver has ended for good. */
import { unixMs } from '#native/clock.ts';
import { type DeadLetter, type DeadLetters, TELLS_UNHANDLED } from '../events.ts';
import { readCounts } from '../metrics/metrics.ts';
import { deadLettersOf } from '../metrics/numbers.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import type { SystemRecord } from './record.ts';

const unhandledOf = ({ metrics }: Member): number =>
  readCounts(metrics).counters[TELLS_UNHANDLED] ?? 0;

const withStopped = (byReason: DeadLetters['byReason'], count: number) => ({
  ...byReason,
  'actor-stopped': (byReason['actor-stopped'] ?? 0) + count,
});

export class DeadLetterBook {
  private readonly population: Population;
  private readonly record: SystemRecord;
  private readonly report: (letter: DeadLetter) => void;
  /** Dead letters that the system itself has found, plus the counts of actors that have left the tree. */
  private others: DeadLetters['byReason'] = {};
  private atStop: DeadLetters | undefined;
  /** The counter of each actor when the shutdown began. */
  private readonly unhandledBefore = new Map<Member, number>();
  /** Actors whose lanes need not be checked at the end of the shutdown. */
  private readonly counted = new Set<Member>();

  constructor(population: Population, record: SystemRecord, report: (letter: DeadLetter) => void) {
    this.population = population;
    this.record = record;
    this.report = report;
  }

  all(): DeadLetters {
    return (
      this.atStop ?? deadLettersOf(this.population.members, this.others, this.record.letters())
    );
  }

  /** Keeps the counts of actors that were started at run time, whose own counters leave the tree with them. */
  keep(members: readonly Member[]): void {
    this.others = deadLettersOf(members, this.others, []).byReason;
  }

  /**
   * The shutdown begins, and from now on only tells are counted. Questions and deliveries that it cuts short fail at their senders,
   * or are sent again by the next start.
   */
  close(): void {
    this.atStop = this.all();
    for (const member of this.population.members) {
      this.unhandledBefore.set(member, unhandledOf(member));
      // No supervisor is notified when a remote actor ends, so the messages that wait for it have not been counted.
      if (this.population.isGone(member) && member.spec.at === undefined) this.counted.add(member);
    }
  }

  /** All actors have ended. Counts what they have reported during the shutdown, and reports what is left in their lanes. */
  end(): void {
    for (const member of this.population.members) {
      this.addAtStop(unhandledOf(member) - (this.unhandledBefore.get(member) ?? 0));
      if (!this.counted.has(member)) this.left(member, this.population.toldTo(member));
    }
    for (const proxy of this.population.census.proxies())
      this.left(proxy, this.population.toldTo(proxy));
  }

  /** An actor has ended for good and left messages of other actors unread. */
  unread(member: Member, count: number): void {
    if (this.atStop === undefined) return this.left(member, count);
    if (!this.counted.has(member)) this.left(member, this.population.toldTo(member));
    this.counted.add(member);
  }

  /** Reports `count` unread messages of an actor as one dead letter. */
  left({ place: { path } }: Member, count: number): void {
    if (count === 0) return;
    const from = { atMs: unixMs(), path, peer: path, kind: `${count} unread`, trace: '' };
    const letter: DeadLetter = { ...from, reason: 'actor-stopped' };
    this.others = withStopped(this.others, count);
    this.record.letter(letter);
    this.addAtStop(count);
    this.report(letter);
  }

  private addAtStop(count: number): void {
    if (this.atStop === undefined || count === 0) return;
    const { total, byReason } = this.atStop;
    this.atStop = {
      total: total + count,
      byReason: withStopped(byReason, count),
      newest: this.record.letters(),
    };
  }
}

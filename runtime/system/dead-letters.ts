/** The dead letters of a system: those that its actors have counted, and messages whose receiver has ended for good. */
import { unixMs } from '#native/clock.ts';
import type { DeadLetter, DeadLetters } from '../events.ts';
import { deadLettersOf } from '../metrics/numbers.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { LETTERS_MAX, type SystemRecord } from './record.ts';

export class DeadLetterBook {
  private readonly population: Population;
  private readonly record: SystemRecord;
  private readonly report: (letter: DeadLetter) => void;
  private unreadCount = 0;
  private atStop: DeadLetters | undefined;

  constructor(population: Population, record: SystemRecord, report: (letter: DeadLetter) => void) {
    this.population = population;
    this.record = record;
    this.report = report;
  }

  all(): DeadLetters {
    return this.atStop ?? deadLettersOf(this.population, this.unreadCount, this.record.letters());
  }

  /**
   * The shutdown begins. What actors send each other from now on is no dead letter: what must not be lost is durable, or is read
   * again by the next start.
   */
  close(): void {
    this.atStop = this.all();
  }

  /** An actor has ended for good and left messages of other actors unread. */
  unread(member: Member, count: number): void {
    if (this.atStop === undefined) this.unreadOfProgram(member, count);
  }

  /** These count during a shutdown, too, because `system.tell` has told the program that they were taken. */
  unreadOfProgram({ place: { path } }: Member, count: number): void {
    if (count === 0) return;
    const from = { atMs: unixMs(), path, peer: path, kind: `${count} unread`, trace: '' };
    const letter: DeadLetter = { ...from, reason: 'actor-stopped' };
    this.unreadCount += count;
    this.record.letter(letter);
    if (this.atStop !== undefined) {
      const { total, byReason, newest } = this.atStop;
      this.atStop = {
        total: total + count,
        byReason: { ...byReason, 'actor-stopped': (byReason['actor-stopped'] ?? 0) + count },
        newest: [...newest.slice(1 - LETTERS_MAX), letter],
      };
    }
    this.report(letter);
  }
}

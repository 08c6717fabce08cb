/**
 * Numbers the local actors that were started at run time and deliver to a peer, which admits them as guests (guests.ts). An actor's
 * place cannot serve as its number, because a late confirmation would be credited to the next actor in that place.
 */
import type { Stage } from './stage.ts';
import { FIRST_GUEST, GUEST, type Item, PROGRAM, plainItem } from './wire.ts';

export class Travellers {
  private readonly stage: Stage;
  private readonly send: (item: Item) => void;
  /** The guest numbers, by local place. */
  private readonly numbers = new Map<number, number>();
  /** Distinguishes these numbers from those of an earlier process or thread. */
  private readonly series = Math.random();
  private last = FIRST_GUEST;
  private isWelcome = false;

  constructor(stage: Stage, send: (item: Item) => void) {
    this.stage = stage;
    this.send = send;
  }

  /** Announces the remaining actors at the start of a session, if the peer's release accepts guests. */
  begin(isWelcome: boolean): void {
    this.isWelcome = isWelcome;
    if (!isWelcome) return;
    for (const [actor, number] of this.numbers) this.name(actor, number);
    this.send(plainItem('guest', FIRST_GUEST, { kind: GUEST.noMore }));
  }

  /** The number under which an actor here delivers. Undefined where the other node would not know it. */
  numberOf(actor: number): number | undefined {
    if (!this.stage.cameLater(actor)) return actor;
    if (!this.isWelcome) return undefined;
    const known = this.numbers.get(actor);
    if (known !== undefined) return known;
    const taken = new Set(this.numbers.values());
    do this.last = this.last + 1 === PROGRAM ? FIRST_GUEST : this.last + 1;
    while (taken.has(this.last));
    this.numbers.set(actor, this.last);
    this.name(actor, this.last);
    return this.last;
  }

  /** Called when these actors have ended permanently and no local stand-in holds any of their deliveries. */
  part(actors: readonly number[]): void {
    for (const actor of actors) {
      const number = this.numbers.get(actor);
      this.numbers.delete(actor);
      if (number !== undefined) this.send(plainItem('ended', number, { n: 1 }));
    }
  }

  private name(actor: number, number: number): void {
    const body = Buffer.from(this.stage.pathOf(actor));
    this.send(plainItem('guest', number, { kind: GUEST.named, n: this.series, body }));
  }
}

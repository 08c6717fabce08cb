/** The actors that another node has listed in its greeting: how they are numbered here, and whether their messages fit. */
import type { Declaration } from '../actor.ts';
import type { Hello } from './hello.ts';
import type { Stage } from './stage.ts';
import { fingerprintOf, type Item, misfit, PROGRAM } from './wire.ts';

const IN_ANY_NAME: ReadonlySet<Item['what']> = new Set(['tell', 'records', 'ask', 'give-up']);

export class Roster {
  /** `numbers` maps an actor's place on the peer to its local index, and `places` is the reverse map. */
  readonly numbers: readonly number[];
  private readonly places: ReadonlyMap<number, number>;
  private readonly name: string;
  private readonly stage: Stage;
  private readonly actors: Hello['actors'];
  /** The peer's layouts that differ from the local ones, by place on the peer. */
  private readonly layouts = new Map<number, Declaration>();
  /** Remote senders that have already been logged as unknown. */
  private readonly strangers = new Set<string>();

  /** `name` is the peer's name. */
  constructor(name: string, stage: Stage, actors: Hello['actors']) {
    this.name = name;
    this.stage = stage;
    this.actors = actors;
    this.numbers = actors.map(({ path }) => stage.indexOf(path, name));
    this.places = new Map(this.numbers.map((index, place) => [index, place]));
  }

  /** The places of the actors whose layouts differ from those here, and have not come yet. */
  wants(): readonly number[] {
    return this.actors.flatMap(({ fingerprint }, place) => {
      const index = this.numbers[place]!;
      if (fingerprint === undefined || index < 0 || this.layouts.has(place)) return [];
      if (this.stage.residents().includes(index)) return []; // The actor is local, whatever the peer claims.
      return fingerprint === fingerprintOf(this.stage.declarationOf(index)) ? [] : [place];
    });
  }

  learn(layouts: Hello['layouts']): void {
    const wanted = this.wants();
    for (const [place, declaration] of layouts) {
      if (wanted.includes(place)) this.layouts.set(place, declaration);
    }
  }

  /** Undefined for an actor that runs here, or has the same layout there. */
  layoutOf(index: number): Declaration | undefined {
    return this.layouts.get(this.places.get(index) ?? -1);
  }

  /** Returns the reason if an actor that should run on the peer cannot be reached. */
  faultOf(index: number): string | undefined {
    if (index === this.stage.programOf(this.name)) return undefined;
    const path = this.stage.pathOf(index);
    const place = this.places.get(index) ?? -1;
    if (this.actors[place]?.fingerprint === undefined) return `${this.name} runs no ${path}`;
    return this.misfitOf(index);
  }

  /** The reasons why actors that do run on the peer cannot be reached. */
  misfits(): readonly string[] {
    return this.stage.standInsOf(this.name).flatMap((index) => this.misfitOf(index) ?? []);
  }

  private misfitOf(index: number): string | undefined {
    const theirs = this.layoutOf(index);
    const fault = theirs && misfit(this.stage.declarationOf(index), theirs);
    return (
      fault && `${this.stage.pathOf(index)} on ${this.name} runs an incompatible release: ${fault}`
    );
  }

  /**
   * An actor that the peer started at run time, or that is new in its release, has no stand-in in the tree, so its messages are
   * attributed to the peer's program. Deliveries cannot be, because they are numbered per sender. An actor started at run time
   * delivers as a guest (guests.ts). Deliveries from a new actor stay unconfirmed and are sent again in the next session.
   */
  senderOf({ what, from }: Item): number {
    const known = this.numbers[from] ?? -1;
    if (known >= 0) return known;
    if (from === PROGRAM || IN_ANY_NAME.has(what)) return this.stage.programOf(this.name);
    const path = this.actors[from]?.path;
    if (what === 'deliver' && path !== undefined && !this.strangers.has(path)) {
      this.strangers.add(path);
      this.stage.log(
        'error',
        `deliveries of ${path} on ${this.name} wait until the tree here has it, too`,
      );
    }
    return -1;
  }
}

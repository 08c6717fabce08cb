/**
 * Warns of children whose module does not fit an address that is in use. Messages travel by their position in the declaration, so
 * another actor's module would read them as messages of its own. Nothing is refused, because a program may name the same messages
 * differently, or use an address only to watch and stop a child.
 */
import { type Found, indicesOf, resolve, standing } from './directory.ts';
import { loadedDeclaration, type Member } from './member.ts';
import type { Population } from './population.ts';
import { shapesOf } from './sendings.ts';
import type { Wanted } from './thread.ts';

/** Further addresses are not warned of, because a program may build their names at run time. */
const DOUBTED_MAX = 256;

export class Misfits {
  private readonly population: Population;
  private readonly warn: (text: string) => void;
  /** The actors of the initial tree. Only they are found by name. */
  private readonly initial: readonly Member[];
  /** The names of the addresses that have been warned of. */
  private readonly doubted = new Set<string>();

  constructor(population: Population, warn: (text: string) => void) {
    this.population = population;
    this.warn = warn;
    this.initial = population.members;
  }

  /** Checks the `sends` of the initial tree, once its lanes are laid. */
  checkSends(): void {
    const { sends, census } = this.population;
    for (const one of sends.unresolved) this.warn(`address finds nobody: ${one}`);
    for (const { from, actor: name, branch, kinds = [], shapes, service } of sends.all) {
      if (service !== undefined) continue;
      const found = resolve(census.places, census.places[from]!.path, name, branch);
      this.checkFound({ name, kinds, shapes }, branch, found);
    }
  }

  checkFound(wanted: Wanted, branch: string | undefined, found: Found): void {
    const members = indicesOf(found).map((index) => this.population.census.member(index));
    if (members.length > 0) this.check(standing(members[0]!.place), wanted, members);
    // A path that finds nobody usually belongs to a child that has ended.
    else if (found.found === 'none' && !branch?.startsWith('.'))
      this.checkName(wanted.name, branch);
  }

  /** `addressed` are the actors at or below `path` to which the address leads. */
  check(path: string, wanted: Wanted, addressed: readonly Member[]): void {
    const { name, kinds } = wanted;
    if (kinds.length === 0) return;
    const knowing = addressed.find((member) => this.mayKnow(member, kinds));
    if (knowing !== undefined) return this.checkLayout(path, wanted, knowing);
    const text = `${path} declares none of the messages of ${name}: is its \`module\` the right one?`;
    this.doubt(name, text);
  }

  /** An actor whose module has not been loaded yet may know any message. */
  mayKnow(member: Member, kinds: readonly string[]): boolean {
    const declaration = loadedDeclaration(member, this.population.protocols);
    if (declaration === undefined) return true;
    return kinds.some((kind) => kind in declaration);
  }

  private checkLayout(path: string, { name, kinds, shapes }: Wanted, member: Member): void {
    const declaration = loadedDeclaration(member, this.population.protocols);
    if (shapes === undefined || declaration === undefined) return;
    const [own, ownShapes] = [Object.keys(declaration), shapesOf(declaration)];
    const differs = (kind: string, k: number): boolean =>
      own.includes(kind) && (own[k] !== kind || ownShapes[k] !== shapes[k]);
    const kind = kinds.find(differs);
    if (kind === undefined) return;
    const how =
      own.indexOf(kind) === kinds.indexOf(kind) ? 'with other fields' : 'in another position';
    const fault = `${path} declares ${kind} ${how} than an address ${name} that leads to it`;
    this.doubt(name, `${fault}, and may misread it: declare the address once, and import it`);
  }

  /** Looks for a child that the address would find if the child had the address's name. */
  private checkName(name: string, branch: string | undefined): void {
    const isMeant = ({ place, address }: Member): boolean =>
      address === name &&
      place.actor !== name &&
      resolve([{ ...place, actor: name }], '', name, branch).found !== 'none';
    const place = this.initial.find(isMeant)?.place;
    if (place === undefined) return;
    const text = `${standing(place)} is not found by the address ${name} of its module: give it \`actor: '${name}'\``;
    this.doubt(name, text);
  }

  private doubt(name: string, text: string): void {
    if (this.doubted.has(name) || this.doubted.size === DOUBTED_MAX) return;
    this.doubted.add(name);
    this.warn(text);
  }
}

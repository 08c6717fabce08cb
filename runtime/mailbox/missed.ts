/**
 * The deliveries of one sender that have failed before it had a lane to their receiver, and so before there was shared memory to
 * record them in (failed-ranges.ts). They are moved there with the first delivery that finds a lane.
 */
import { renew } from '#proto/bounded-map.ts';
import type { Address } from '../actor.ts';
import { type Range, spanning } from './failed-ranges.ts';
import type { Route, Routes } from './routes.ts';

/** A program may build addresses from its input, so only the newest of those without a receiver are remembered. */
const ADDRESSES_MAX = 256;

const keyOf = ({ name, branch = '' }: Address): string => `${branch}/${name}`;

const joined = (range: Range, known: Range = range): Range => spanning(known, range);

export class Missed {
  /** Numbers that a removed child leaves here do no harm, because only those that its successor never gets stay marked. */
  private readonly byReceiver = new Map<number, Range>();
  private readonly byAddress = new Map<string, { readonly to: Address; readonly range: Range }>();
  /** The routes that were compared with all of these addresses. An actor that is added later has a new route. */
  private compared = new WeakSet<Route>();

  /** The route has no target if the address has led to no actor, or to a pool without a living member. */
  add({ target, pool }: Route, to: Address, n: number): void {
    if (target >= 0) return this.note(target, [n, n]);
    const key = keyOf(to);
    const range = joined([n, n], this.byAddress.get(key)?.range);
    renew(this.byAddress, key, { to, range }, ADDRESSES_MAX);
    // The members of a pool return on the routes that they had.
    if (pool !== undefined) this.compared = new WeakSet();
  }

  /** Called before a delivery on a route that has a lane. Any member of a pool might have been the one for its failed deliveries. */
  resolve(route: Route, routes: Routes): void {
    if (this.byAddress.size + this.byReceiver.size === 0) return;
    const receivers = route.pool?.members ?? [route];
    if (!this.compared.has(route)) this.assign(receivers, routes);
    this.compared.add(route);
    for (const { target, confirmed } of receivers) {
      const range = this.byReceiver.get(target);
      if (range === undefined || confirmed === undefined) continue;
      confirmed.failed.add(range, confirmed.accepted);
      this.byReceiver.delete(target);
    }
  }

  /** Several addresses can lead to one actor, such as that of a pool and that of its member, so each is looked up again. */
  private assign(receivers: readonly Route[], routes: Routes): void {
    const reached = new Set(receivers.map(({ target }) => target));
    for (const [key, { to, range }] of this.byAddress) {
      const meant = routes.receiversOf(to);
      if (!meant.some(({ target }) => reached.has(target))) continue;
      this.byAddress.delete(key);
      for (const { target } of meant) this.note(target, range);
    }
  }

  private note(target: number, range: Range): void {
    this.byReceiver.set(target, joined(range, this.byReceiver.get(target)));
  }
}

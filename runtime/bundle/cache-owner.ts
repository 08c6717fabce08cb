/** A start under sudo must leave a checkout usable for its owner, who builds in the same cache and removes it with `npm ci`. */
import path from 'node:path';
import { handOverAll, otherOwnerOf } from '#native/ownership.ts';

/** Gives what root has built in the checkout to the user who installed its packages. */
export const handOverCache = (root: string): void => {
  const modules = path.join(root, 'node_modules');
  handOverAll(path.join(modules, '.cache'), otherOwnerOf(modules));
};

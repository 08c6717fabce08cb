/** Servers that have just received an exploit, and whose next connection may be its effect. */
import { renew } from '#proto/bounded-map.ts';
/** Maps the hash of each such server to the address that sent the exploit. */
export type Exposed = Map<number, { readonly by: DataView; readonly second: number }>;

const EXPOSED_MAX = 1_024;

export const expose = (exposed: Exposed, server: number, by: DataView, second: number): void => {
  renew(exposed, server, { by, second }, EXPOSED_MAX);
};

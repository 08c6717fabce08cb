/**
 * What the kernel's SYN proxy offers to clients in the name of a service. Above all that is the TCP window scale of the
 * host's own sockets: with another one both sides understand the sizes of windows differently.
 */
import { readFile } from 'node:fs/promises';
import { isShortage } from '#native/shortage.ts';
import { fileReader } from './program.ts';

export type ProxyOptions = {
  /** Window scale of the host's own sockets, 0..14; undefined where the host does not scale windows. */
  readonly windowScale: number | undefined;
  /** Whether the kernel can fit the segment size that the proxy offers to the host's link. That may need a module of its own. */
  readonly fitsSegments: boolean;
  /**
   * Whether the kernel can tell the connections that TPROXY diverts from another host to a local program. The proxy would open them to that
   * other host. A transparent socket alone does not show one, because a service may use it for a floating address of this host.
   */
  readonly skipsDiverted: boolean;
};

/** What a probe has found. Only options are kept for good; any other result may pass, so the probe is repeated. */
export type ProbedProxy = ProxyOptions | 'missing' | 'harmful';

export const optionsOf = (probed: ProbedProxy | undefined): ProxyOptions | undefined =>
  typeof probed === 'object' ? probed : undefined;

/** The TCP maximum segment size on Ethernet, by address family. */
export const SEGMENT_BYTES = { 4: 1460, 6: 1440 } as const;

/**
 * How long the firewall remembers the addresses and ports of an ACK that it gave to the proxy. The proxy drops every ACK without a cookie,
 * even that of an open connection which conntrack does not know. Such a packet bypasses the proxy when its sender repeats it, and Linux
 * repeats a keepalive probe after 75 seconds.
 */
export const ACK_MEMORY_S = 90;

/** The message for the operator of a host whose kernel lacks the SYN proxy. */
export const NO_PROXY =
  'the kernel of this host has no SYN proxy: under a flood of forged connection requests new clients may have to try again';

/** The maximum TCP receive buffer, which is set per network namespace. */
const OWN = '/proc/sys/net/ipv4/tcp_rmem';
/** The maximum receive buffer of any socket, which applies to the whole machine. */
const SHARED = '/proc/sys/net/core/rmem_max';
/**
 * At 2 the host answers every SYN with a cookie, and reads the client's window scale from the timestamp that the ACK echoes. The proxy
 * does not echo it, so the connection would get a wrong scale.
 */
const COOKIES = '/proc/sys/net/ipv4/tcp_syncookies';
/** At 0 the host ignores a client's window scale, so the proxy must not agree to one. Even a scale of 0 would let the client use its own. */
const SCALING = '/proc/sys/net/ipv4/tcp_window_scaling';
/** The window scale that Linux uses with its default buffer sizes. */
const SCALE_DEFAULT = 7;
const SCALE_MAX = 14;
/** A window of 64 KiB needs no scale. */
const UNSCALED_BITS = 15;

/** Computes the window scale from texts that each end with a buffer size in bytes. A text that cannot be parsed is ignored. */
export const scaleOf = (texts: readonly string[]): number => {
  const bytes = texts.map((text) => Number(text.trim().split(/\s+/).at(-1)) || 0);
  const most = Math.max(...bytes);
  if (most <= 0) return SCALE_DEFAULT;
  return Math.min(SCALE_MAX, Math.max(0, Math.floor(Math.log2(most)) - UNSCALED_BITS));
};

/** Gives '' for a file that is hidden from this process, and undefined in a shortage. */
const textOf = (file: string): Promise<string | undefined> =>
  readFile(file, 'utf8').catch((fault) => (isShortage(fault) ? undefined : ''));

const textIn = async (
  netns: string,
  timeoutMs: number,
  file: string,
): Promise<string | undefined> => {
  if (netns === '') return textOf(file);
  const read = await fileReader(netns, timeoutMs)([file]);
  return read.ok ? (read.value ?? '') : undefined;
};

/**
 * Returns the options of the SYN proxy if `accepts` finds that the kernel takes them. The proxy also counts as missing if a setting
 * could not be read just now, because a guess would stay. `netns` is '' for the namespace of this process.
 */
export const probeProxy = async (
  { netns, timeoutMs }: { readonly netns: string; readonly timeoutMs: number },
  accepts: (options: ProxyOptions) => Promise<{ readonly ok: boolean }>,
): Promise<ProbedProxy> => {
  const cookies = await textIn(netns, timeoutMs, COOKIES);
  if (cookies?.trim() === '2') return 'harmful';
  const shared = await textOf(SHARED);
  const own = await textIn(netns, timeoutMs, OWN);
  const scaling = await textIn(netns, timeoutMs, SCALING);
  if (cookies === undefined || shared === undefined || own === undefined || scaling === undefined) {
    return 'missing';
  }
  const windowScale = scaling.trim() === '0' ? undefined : scaleOf([shared, own]);
  let options = { windowScale, fitsSegments: false, skipsDiverted: false };
  if (!(await accepts(options)).ok) return 'missing';
  // Most kernels have both extras. Trying them together also gives each a second chance, because the result is kept for good.
  const full = { windowScale, fitsSegments: true, skipsDiverted: true };
  if ((await accepts(full)).ok) return full;
  for (const extra of [{ fitsSegments: true }, { skipsDiverted: true }]) {
    const better = { ...options, ...extra };
    if ((await accepts(better)).ok) options = better;
  }
  return options;
};

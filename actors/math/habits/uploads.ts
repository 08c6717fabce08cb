/**
 * Detects exfiltration by volume: a host uploads far more than it receives, and more than it ever has. A host is judged only after a
 * day, when its nightly backups are part of its history. Uploads to a network that other local hosts also use count as a shared
 * service.
 */
import { peek } from '#proto/lru.ts';
import { isWithin, watchedAt } from './clock.ts';
import type { Contact } from './contact.ts';
import { networkOf } from './home.ts';
import {
  type Host,
  type Hosts,
  isPopularAmongOutbound,
  isRare,
  MARK_LASTS_S,
  POPULAR_FROM,
} from './hosts.ts';
import { favourAt, type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** The payload between a host and an external network, in the current and the previous hour. */
type Exchange = {
  hour: number;
  up: number;
  down: number;
  upBefore: number;
  downBefore: number;
  /** The first hour in which the host uploaded a megabyte there, and the most in any hour. */
  uploaded?: { readonly sinceHour: number; peakBytes: number };
  /** The latest series of such uploads, in capture time, s. `heir` is the address that has taken it over. */
  run?: { readonly beganS: number; endedS: number; heir?: string };
  isReported?: boolean;
};

export type Uploads = { readonly exchanges: Kept<Exchange> };
export const newUploads = (pairsMax: number): Uploads => ({ exchanges: newKept(pairsMax) });

const HOUR_S = 3_600;
const DAY_S = 24 * HOUR_S;
const JUDGED_AFTER_S = DAY_S;
/** The largest hourly upload decays by this factor each hour. It halves in six days, so weekly backups are remembered. */
const FADING = 0.995;
/** An upload must be these multiples of the host's largest earlier hour, and of the bytes received. */
export const PAST_TIMES = 5;
export const DIRECTION_TIMES = 4;
const REMEMBERED_BYTES = 1e6;

/** The whole previous hour is kept, so that an upload that spans two hours counts as one. */
const turnTo = (exchange: Exchange, hour: number): void => {
  if (hour <= exchange.hour) return;
  const isNext = hour === exchange.hour + 1;
  exchange.upBefore = isNext ? exchange.up : 0;
  exchange.downBefore = isNext ? exchange.down : 0;
  exchange.up = exchange.down = 0;
  exchange.hour = hour;
};

/** The two newest hours are kept out of the history, so that an upload does not raise its own limit. */
const pass = (host: Host, hour: number): void => {
  const hours = hour - host.hour;
  if (hours <= 0) return;
  const older = hours === 1 ? host.lastBytes : Math.max(host.lastBytes, host.hourBytes);
  host.pastBytes = Math.max(host.pastBytes * FADING ** hours, older);
  host.lastBytes = hours === 1 ? host.hourBytes : 0;
  host.hourBytes = 0;
  host.hour = hour;
};

/** An intruder who uploads from several hosts in one night must not make the destination look established. */
const ESTABLISHED_HOURS = 12;

/**
 * The largest hourly upload of the other hosts that have long uploaded to the network, or 0 unless there are several. A team's file
 * service is no rarer for the guests who only browse.
 */
const sharedPeakOf = (
  { settled }: Kept<Exchange>,
  { audiences }: Hosts,
  network: string,
  own: Exchange,
): number => {
  const peaks = (peek(audiences, network) ?? []).flatMap((source) => {
    const other = peek(settled, `${source}${network}`);
    if (other === own || other?.uploaded === undefined || other.isReported === true) return [];
    return own.hour - other.uploaded.sinceHour >= ESTABLISHED_HOURS ? other.uploaded.peakBytes : [];
  });
  return peaks.length > POPULAR_FROM ? Math.max(...peaks) : 0;
};

/** Daylight-saving time moves a scheduled job by an hour, and schedulers add a random delay. */
const SCHEDULE_SLACK_S = 1.5 * HOUR_S;

const isWholeDays = (spanS: number): boolean =>
  spanS <= MARK_LASTS_S && Math.abs(spanS - DAY_S * Math.round(spanS / DAY_S)) <= SCHEDULE_SLACK_S;

/**
 * Whether the upload replaces one that another address made at this time of an earlier day, as a backup does after DHCP has moved its
 * machine. Each is replaced only once, so that it cannot excuse several hosts.
 */
const takesOver = (
  { settled }: Kept<Exchange>,
  { audiences }: Hosts,
  { source, to }: Contact,
  own: Exchange,
): boolean => {
  if (own.run === undefined) return false;
  const network = networkOf(to);
  const { beganS } = own.run;
  for (const other of peek(audiences, network) ?? []) {
    const { run, uploaded, isReported } = peek(settled, `${other}${network}`) ?? {};
    if (run === undefined || uploaded === undefined || isReported === true) continue;
    const isDue =
      beganS - run.endedS >= ESTABLISHED_HOURS * HOUR_S && isWholeDays(beganS - run.beganS);
    if (!isDue || own.up + own.upBefore >= PAST_TIMES * uploaded.peakBytes) continue;
    run.heir ??= source;
    if (run.heir === source) return true;
  }
  return false;
};

const noteUpload = (exchange: Exchange, contact: Contact): void => {
  const { beganS, endedS } = contact;
  const { run } = exchange;
  if (run !== undefined && isWithin(HOUR_S, run.endedS, contact)) run.endedS = endedS;
  else exchange.run = { beganS, endedS };
  exchange.uploaded ??= { sinceHour: exchange.hour, peakBytes: 0 };
  exchange.uploaded.peakBytes = Math.max(exchange.uploaded.peakBytes, exchange.up);
};

export type Upload = {
  readonly upBytes: number;
  readonly downBytes: number;
  readonly pastBytes: number;
};

export const weigh = (
  { exchanges }: Uploads,
  hosts: Hosts,
  host: Host,
  contact: Contact,
  uploadMinBytes: number,
): Upload | undefined => {
  const watchedS = watchedAt(hosts.clock, contact.endedS);
  const hour = Math.floor(watchedS / HOUR_S);
  pass(host, hour);
  host.hourBytes += contact.upBytes;
  const network = networkOf(contact.to);
  const rare = isRare(hosts, network, contact.source);
  const key = `${contact.source}${network}`;
  const exchange = keptAt(
    exchanges,
    key,
    (): Exchange => ({
      ...{ hour, up: 0, down: 0, upBefore: 0, downBefore: 0 },
    }),
  );
  turnTo(exchange, hour);
  exchange.up += contact.upBytes;
  exchange.down += contact.downBytes;
  const isUpload = exchange.up > DIRECTION_TIMES * exchange.down;
  if (exchange.up >= REMEMBERED_BYTES) {
    settleAt(exchanges, key);
    if (isUpload) noteUpload(exchange, contact);
  } else if (rare && isUpload) favourAt(exchanges, key);
  const upBytes = exchange.up + exchange.upBefore;
  const downBytes = exchange.down + exchange.downBefore;
  const { pastBytes } = host;
  if (watchedS - host.sinceS < JUDGED_AFTER_S || !rare || upBytes < uploadMinBytes) {
    return undefined;
  }
  const isOut = upBytes >= DIRECTION_TIMES * downBytes && upBytes >= PAST_TIMES * pastBytes;
  if (!isOut || isPopularAmongOutbound(hosts, network)) return undefined;
  if (upBytes < PAST_TIMES * sharedPeakOf(exchanges, hosts, network, exchange)) return undefined;
  if (takesOver(exchanges, hosts, contact, exchange)) return undefined;
  exchange.isReported = true;
  return { upBytes, downBytes, pastBytes };
};

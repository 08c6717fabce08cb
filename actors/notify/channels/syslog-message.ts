/** Formats the body of a syslog message as ECS or CEF, for log collectors. */
import { isIP } from 'node:net';
import { unreachable } from '#proto/result.ts';
import { plain } from '#proto/text.ts';
import { packageVersion } from '#runtime/package-version.ts';
import type { SyslogSettings } from '../config.ts';
import type { Notice } from '../notice.ts';

const placeOf = (address: unknown): object | undefined => {
  if (typeof address !== 'string' || address === '') return undefined;
  return isIP(address) > 0 ? { address, ip: address } : { address };
};

/** Elastic Common Schema 8. */
const ecs = ({ id, kind, severity, atMs, change, matter, text, facts }: Notice, node: string) => {
  const { source, target, ...labels } = facts;
  const isIncident = kind === 'incident';
  return JSON.stringify({
    '@timestamp': new Date(atMs).toISOString(),
    message: text,
    ecs: { version: '8.17.0' },
    event: {
      ...{ id, kind: isIncident ? 'alert' : 'event', module: 'cybermesh', severity, action: kind },
      ...{ dataset: 'cybermesh.notify', type: ['info'] },
      ...(isIncident ? { category: ['intrusion_detection'] } : {}),
    },
    source: placeOf(source),
    destination: placeOf(target),
    observer: { name: node, product: 'CyberMesh', vendor: 'CyberMesh' },
    labels: { change, matter, ...labels },
  });
};

const inHead = (text: string): string => text.replace(/[\\|]/g, '\\$&');
const inExtension = (text: string): string => text.replace(/[\\=]/g, '\\$&');

/** ArcSight Common Event Format. Facts without a standard CEF key keep their own names. */
const cef = ({ id, kind, severity, atMs, change, text, facts }: Notice, node: string): string => {
  const { source = '', target = '', packets, ...others } = facts;
  const pairs: readonly (readonly [string, unknown])[] = [
    ...([
      ['rt', atMs],
      ['externalId', id],
      ['dvchost', node],
      ['act', change],
    ] as const),
    // The standard keys hold only single addresses.
    [isIP(String(source)) === 0 ? 'source' : 'src', source],
    [isIP(String(target)) === 0 ? 'target' : 'dst', target],
    ['cnt', packets ?? ''],
    ...Object.entries(others),
  ];
  const extension = pairs
    .filter(([, value]) => value !== '')
    .map(([name, value]) => `${name}=${inExtension(plain(String(value)))}`);
  const head = ['CyberMesh', 'CyberMesh', packageVersion(), kind, text].map(inHead);
  return `CEF:0|${head.join('|')}|${severity}|${extension.join(' ')}`;
};

export const messageOf = (
  notice: Notice,
  node: string,
  format: Exclude<SyslogSettings['format'], 'text'>,
): string => {
  switch (format) {
    case 'ecs':
      return ecs(notice, node);
    case 'cef':
      return cef(notice, node);
    default:
      return unreachable(format);
  }
};

/** Warns of channels with a malformed URL or host, or with a file that cannot be used. */
import { fileWarnings } from '#runtime/topology/files.ts';
import { hostFault, urlFault, urlWarnings } from '#runtime/topology/urls.ts';
import type { TopologyWarn } from '#runtime/topology/view.ts';

const FILES = ['webhook.secretFile', 'email.caFile', 'email.loginFile', 'slack.urlFile'];

export const warn: TopologyWarn = (topology) => [
  ...urlWarnings(topology, 'notify', {
    'webhook.url': urlFault,
    'email.host': hostFault,
    'syslog.host': hostFault,
  }),
  ...fileWarnings(topology, 'notify', FILES),
];

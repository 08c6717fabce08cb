/** Warns of channels with a malformed URL or host. */
import { hostFault, urlFault, urlWarnings } from '#runtime/topology/urls.ts';
import type { TopologyWarn } from '#runtime/topology/view.ts';

export const warn: TopologyWarn = (topology) =>
  urlWarnings(topology, 'notify', {
    'webhook.url': urlFault,
    'email.host': hostFault,
    'syslog.host': hostFault,
  });

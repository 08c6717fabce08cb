/** Extracts the content of messages on the chain. It is loaded on demand, because the codecs are large. */
import { decodeAnomaly } from '#proto/wire/anomaly.ts';
import { decodeEvidence } from '#proto/wire/evidence.ts';
import type { ContentPart, MessageContent } from './composer.ts';

/** Returns undefined if the bytes are not a message of that kind. */
export const contentOf = (part: ContentPart, bytes: Uint8Array): MessageContent | undefined => {
  if (part === 'anomalyContent') {
    const event = decodeAnomaly(bytes);
    if (!event.ok) return undefined;
    return { producerId: event.value.producerId, content: event.value.payload };
  }
  const event = decodeEvidence(bytes);
  if (!event.ok) return undefined;
  return { producerId: event.value.producerId, content: event.value.proofBlob };
};

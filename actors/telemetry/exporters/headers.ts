/** Header sizes, for sources that report only the packets and bytes of a flow. */

export const ipHeaderBytes = (isIp4: boolean): number => (isIp4 ? 20 : 40);

/** TCP header sizes: without options as in a reset, with timestamps, with the usual SYN options, and the maximum. */
export const TCP_HEADER_BYTES = { least: 20, usual: 32, offering: 44, most: 60 } as const;

export const UDP_HEADER_BYTES = 8;

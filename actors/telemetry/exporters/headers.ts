/** Header sizes, for sources that report only the packets and bytes of a flow. */

export const ipHeaderBytes = (isIp4: boolean): number => (isIp4 ? 20 : 40);

/** Without options, as a reset is; with timestamps; with what systems offer in a SYN; and at most. */
export const TCP_HEADER_BYTES = { least: 20, usual: 32, offering: 44, most: 60 } as const;

export const UDP_HEADER_BYTES = 8;

/** What a DNS message says, and what is known of the domain or the server that a message is about, as bits. */
export const QUESTION = {
  asked: 0x01,
  /** The query has a type that clients seldom need, such as TXT or NULL. */
  unusual: 0x02,
  answer: 0x04,
  noSuchName: 0x08,
  /** The domain belongs to an IP address lookup service, a dynamic DNS provider, a file host or a mining pool, respectively. */
  ownAddress: 0x10,
  anybodys: 0x20,
  dropPlace: 0x40,
  mine: 0x80,
  /** The domain belongs to a vendor whose software calls home periodically, wherever it runs. */
  maker: 0x100,
  /** Responses only: the name is very cheap to register, or looks randomly generated. */
  cheap: 0x200,
  /** A web server identifies itself as a malware sinkhole. */
  sinkhole: 0x400,
  /** Queries in packets only: recursion is not desired, as when a resolver asks a name server. */
  iterative: 0x800,
} as const;

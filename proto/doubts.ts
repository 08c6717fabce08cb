/**
 * Signs that are harmless alone and rarely occur together, as bits next to those of CLUE. `math` adds up those that a host shows
 * with one external server. A packet has the bits of its own payload, and a flow those of all its packets and of how it began.
 */
export const DOUBT = {
  /** An HTTP request has no User-Agent. */
  agentless: 0x0001,
  /** An HTTP request claims to come from a browser, but does not ask for languages as browsers do. */
  pretends: 0x0002,
  /** The uploaded data is opaque: it is not text, and no content type explains it. */
  sealed: 0x0004,
  /** An HTTP response does not match its content type, or consists only of Base64. */
  masked: 0x0008,
  /** A TLS server sends a self-signed certificate. */
  selfMade: 0x0010,
  /** A client logs in to submit mail in plaintext, or uploads a file by FTP. */
  delivers: 0x0020,
  /** The name of the mail or file suggests passwords, keystrokes or screenshots. */
  loot: 0x0040,
  /** Flows only: the initiator uses DNS, but none of its queries resolved to this address. */
  unnamed: 0x0080,
  /** The server's name is one that anybody can get at once (dynamic DNS). */
  anybodys: 0x0100,
  /** The server's name belongs to a public file-hosting service. */
  dropPlace: 0x0200,
  /** Flows only: the initiator has looked up its own public address within the last 15 minutes. */
  knowsItself: 0x0400,
  /** A datagram is in no known protocol. */
  unheard: 0x0800,
  /** An HTTP request or response carries an archive. */
  archive: 0x1000,
  /** An HTTP request comes from a command-line tool or a scripting library. */
  scripted: 0x2000,
  /** A TLS client offers no HTTP version (ALPN), whereas browsers do. */
  blunt: 0x4000,
  /** A datagram or the start of a stream belongs to a file-sharing protocol. */
  shares: 0x8000,
  /**
   * A sign of benign traffic: a program other than a browser identifies itself and makes a readable request, a file server asks for
   * a login, a client authenticates to a remote display (X11), or an appliance reports to its service.
   */
  stated: 0x1_0000,
  /** A client logs in by SSH. */
  shell: 0x2_0000,
  /** An HTTP request uploads opaque data to the path of an image or a folder. */
  misplaced: 0x4_0000,
  /** A client binds to the replication interface of domain controllers (MS-DRSR), or calls RPC operation 3, which gets changes. */
  bindsCopies: 0x8_0000,
  getsThird: 0x10_0000,
  /** A TLS ClientHello looks like that of a tool or scripting library, not of a browser. */
  tool: 0x20_0000,
  /** The URL of an HTTP request carries hundreds of characters of encoded data. */
  tellsByAsking: 0x40_0000,
  /** A mail has the same sender and recipient. */
  toItself: 0x80_0000,
  /** A form or an IRC nickname contains a machine id. */
  numbersMachine: 0x100_0000,
  /** Flows only: the server's name belongs to a mining pool, or the payload is in a mining protocol. */
  mine: 0x200_0000,
  /** A TLS certificate has the default name of a remote-control tool, or the payload is in the protocol of such a tool. */
  stockName: 0x400_0000,
  /** An SMTP client greets with a name without a domain, which mail servers do not do (RFC 5321, 4.1.1.1). */
  bareGreeting: 0x800_0000,
  /** The ClientHello was not captured in full, so its server name and offered protocols may be missing. */
  halfHello: 0x1000_0000,
  /** A web request puts a file on a server (PUT). */
  puts: 0x2000_0000,
  /** An HTTP request comes from a system that has mounted a folder of the server as a drive (WebDAV). */
  drive: 0x4000_0000,
  /** A fake browser uploads opaque data as application/octet-stream, which no HTML form does. */
  anyBytes: 0x8000_0000,
} as const;

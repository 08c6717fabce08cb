/**
 * Signs that are harmless alone and rarely occur together, as bits next to those of CLUE. `math` adds up those that a host shows
 * with one external server. A packet has the bits of its own payload, and a flow those of all its packets and of how it began.
 */
export const DOUBT = {
  /** A web request does not say which program asks. */
  agentless: 0x0001,
  /** ... or says that it is a browser, and has none of the languages that browsers ask for. */
  pretends: 0x0002,
  /** What it brings is neither text nor of a type that says what it is. */
  sealed: 0x0004,
  /** A web answer is not of the type that it names, or nothing but letters that stand for bytes (base 64). */
  masked: 0x0008,
  /** A TLS server shows a certificate that vouches for itself. */
  selfMade: 0x0010,
  /** Somebody logs in to hand over a mail in the clear, or stores a file (FTP). */
  delivers: 0x0020,
  /** What is handed over has a name such as passwords, keystrokes or screenshots. */
  loot: 0x0040,
  /** Of a flow: the initiator asks for names, and none has led to this address. */
  unnamed: 0x0080,
  /** ... or one did that anybody gets at once (dynamic DNS). */
  anybodys: 0x0100,
  /** ... or one of a place where anybody may leave files. */
  dropPlace: 0x0200,
  /** Of a flow: the initiator has asked what its own address is, within a quarter of an hour. */
  knowsItself: 0x0400,
  /** A datagram begins in no protocol that is known here. */
  unheard: 0x0800,
  /** A web request brings an archive, or an answer does. */
  archive: 0x1000,
  /** A web request comes from a tool that people type or write programs with. */
  scripted: 0x2000,
  /** A TLS client offers no protocol of the web, as browsers do. */
  blunt: 0x4000,
  /** A datagram or a first word belongs to a net in which files are shared. */
  shares: 0x8000,
  /**
   * No doubt, but its opposite: a program that names itself, and is no browser, says in clear words what it wants; a server of files
   * asks who wants them; somebody shows his key to the screen of another machine (X11); or an appliance reports to its service.
   */
  stated: 0x1_0000,
  /** Somebody logs in to a shell (SSH). */
  shell: 0x2_0000,
  /** What a web request brings is sealed, and meant for a picture or a folder. */
  misplaced: 0x4_0000,
  /** Somebody is bound to the interface by which domain controllers copy their directory, and calls a third operation (MS-DRSR). */
  bindsCopies: 0x8_0000,
  getsThird: 0x10_0000,
  /** A TLS client is no browser: it offers keys as the libraries of tools and scripts do. */
  tool: 0x20_0000,
  /** A web request asks for a page with hundreds of letters that stand for bytes behind it. */
  tellsByAsking: 0x40_0000,
  /** A mail goes to whom it comes from. */
  toItself: 0x80_0000,
  /** A form tells by which number somebody knows the machine. */
  numbersMachine: 0x100_0000,
  /** Of a flow: a name has led there below which coins are mined. */
  mine: 0x200_0000,
  /** What a TLS server shows has a name that comes with a program for remote control, or somebody speaks its language. */
  stockName: 0x400_0000,
  /** Somebody greets a mail server by a name that has no domain, as servers do not (RFC 5321, 4.1.1.1). */
  bareGreeting: 0x800_0000,
  /** The capture has left out whom a TLS client wants to talk with, and which protocols it offers. */
  halfHello: 0x1000_0000,
  /** A web request puts a file on a server (PUT). */
  puts: 0x2000_0000,
  /** ... or comes from a system that has a folder of the server as a drive (WebDAV). */
  drive: 0x4000_0000,
  /** What a false browser brings is coded, and said to be bytes of any kind, which no form has. */
  anyBytes: 0x8000_0000,
} as const;

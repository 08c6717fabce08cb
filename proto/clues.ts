/**
 * Signs of remote control in TCP payloads, as bits. None of them is enough for an accusation. A packet has the bits of its own
 * payload, and a flow those of all its packets, plus those that only a sequence of packets shows.
 */
export const CLUE = {
  /** An HTTP request uploads data (POST). */
  sends: 0x0001,
  /** An HTTP request has a random-looking path, such as /x4tk7t4jo6. */
  madeUp: 0x0002,
  /** An HTTP request names its server by IP address. */
  numbered: 0x0004,
  /** The path of an HTTP request does not look like an executable: it names a folder, a page or an image. */
  harmless: 0x0008,
  /** The payload is the start of a Windows or Linux executable. */
  program: 0x0010,
  /** A client sends the greeting of TLS or of another known protocol (such as mail, messaging or telephony), on any port. */
  hello: 0x0020,
  /** A TLS server resumes an earlier session, so it sends no certificate. */
  resumed: 0x0040,
  /** A client asks for the RPC interface that can add services or scheduled tasks to another machine (MS-SCMR, MS-TSCH). */
  services: 0x0080,
  /** A client asks for the management interface of another machine (MS-WMI). */
  management: 0x0100,
  /** A WMI call executes a method (`runs`) or stores an object (`leaves`). */
  runs: 0x0200,
  leaves: 0x0400,
  /** Any web request. */
  asks: 0x0800,
  /** Flows only: a download with a harmless name was an executable. */
  disguised: 0x1000,
  /** Flows only: the server sent a single certificate without a chain. */
  lone: 0x2000,
  /** Flows only: the client uploaded data to several random-looking paths of one server. */
  changing: 0x4000,
  /** A web request names a program or a script. */
  fetches: 0x8000,
  /** A client speaks IRC, which is used to control botnets. */
  chats: 0x1_0000,
  /** An RPC call has the operation number that adds a service (MS-SCMR) or a task (MS-TSCH), if that interface is bound. */
  addsService: 0x2_0000,
  addsTask: 0x4_0000,
  /** A client binds to the service manager or the task scheduler of another machine. */
  bindsServices: 0x8_0000,
  bindsTasks: 0x10_0000,
  /** Flows only: the initiator received a lot of data before it had sent any, and then answered. */
  pushed: 0x20_0000,
  /** Flows only: so many methods were executed that the caller must be a program. */
  often: 0x40_0000,
  /** An HTTP request uploads data to a dynamic page such as .php (`reports`), or uploads nothing (`looks`). */
  reports: 0x80_0000,
  looks: 0x100_0000,
  /** The initiator's first payload is in no known protocol: not HTTP, TLS, SSH or remote desktop. */
  unheard: 0x200_0000,
  /** A TLS client sends no server name (SNI). */
  nameless: 0x400_0000,
  /** A line of text looks like a bot command: a prefix character, a keyword, and a target or amount. */
  commands: 0x800_0000,
  /** A plaintext message reports the names of a machine, its user and its operating system. */
  tells: 0x1000_0000,
  /** An HTTP request has a short folder as its path, followed by a long query string. */
  opaque: 0x2000_0000,
  /** A client logs in to Windows Remote Management (WinRM) with a name and password instead of domain authentication. */
  remoteShell: 0x4000_0000,
  /** A client opens an administrative share (C$, ADMIN$). */
  adminShare: 0x8000_0000,
} as const;

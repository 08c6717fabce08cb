/**
 * Signs of remote control in TCP payloads, as bits. None of them is enough for an accusation. A packet has the bits of its own
 * payload, and a flow those of all its packets, plus those that only a sequence of packets shows.
 */
export const CLUE = {
  /** A web request that brings something (POST). */
  sends: 0x0001,
  /** ... for a path that nobody would think up, such as /x4tk7t4jo6. */
  madeUp: 0x0002,
  /** ... to a server that is called by its number. */
  numbered: 0x0004,
  /** ... for something that is no program by its name: a folder, a page, a picture. */
  harmless: 0x0008,
  /** A program begins, for Windows or Linux. */
  program: 0x0010,
  /** A client introduces itself: of TLS, or of mail, messages and telephones at whatever port. */
  hello: 0x0020,
  /** A TLS server goes on with a conversation of earlier: it shows no certificate. */
  resumed: 0x0040,
  /** Somebody asks for the services or tasks of another machine, to add his own (MS-SCMR, MS-TSCH). */
  services: 0x0080,
  /** ... for its management (MS-WMI). */
  management: 0x0100,
  /** ... has it run a method, or leaves something there. */
  runs: 0x0200,
  leaves: 0x0400,
  /** Any web request. */
  asks: 0x0800,
  /** Of a flow: what had a harmless name was a program. */
  disguised: 0x1000,
  /** Of a flow: the server showed one certificate, which nobody else vouches for. */
  lone: 0x2000,
  /** Of a flow: it brought something to several made-up addresses of one server. */
  changing: 0x4000,
  /** A web request names a program or a script. */
  fetches: 0x8000,
  /** Somebody speaks as clients of a chat do (IRC), which is how whole herds of bots are led. */
  chats: 0x1_0000,
  /** A call that adds a service (MS-SCMR), and one that adds a task (MS-TSCH), if it is for the one or the other. */
  addsService: 0x2_0000,
  addsTask: 0x4_0000,
  /** Somebody is bound to the services of another machine, or to its tasks. */
  bindsServices: 0x8_0000,
  bindsTasks: 0x10_0000,
  /** Of a flow: the initiator was sent a lot before it had said a word, and answered. */
  pushed: 0x20_0000,
  /** Of a flow: so many methods were run as only programs run them. */
  often: 0x40_0000,
  /** A web request that brings something to a page which a program makes (.php), and any that brings nothing. */
  reports: 0x80_0000,
  looks: 0x100_0000,
  /** The initiator begins in no protocol that is known here: neither web nor TLS, SSH or a remote desktop. */
  unheard: 0x200_0000,
  /** A TLS client does not say whom it wants to talk with. */
  nameless: 0x400_0000,
  /** A line of text orders a program about: a sign, a word, and whom or how much. */
  commands: 0x800_0000,
  /** A message in plain text tells the names of a machine, its user and its system. */
  tells: 0x1000_0000,
  /** A web request for a short folder, with a long question behind it. */
  opaque: 0x2000_0000,
  /** Somebody logs in to the remote management of Windows (WinRM) by name and password, and not by his domain. */
  remoteShell: 0x4000_0000,
  /** ... opens a share that only administrators have (C$, ADMIN$). */
  adminShare: 0x8000_0000,
} as const;

/**
 * Frames of a network interface (Linux AF_PACKET, packet(7)), both directions, with the kernel's time stamps. Needs
 * CAP_NET_RAW. The socket never blocks, so a thread that reads it can always be stopped. An interface may go down, or
 * be removed and made anew, as that of a tunnel is with each connection: the socket waits for it.
 */
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';

const AF_PACKET = 17;
const TYPE = { raw: 3, datagram: 2, nonBlocking: 0x800, closeOnExec: 0x8_0000 } as const;
const ETH_P_ALL = 3;
const SOL_SOCKET = 1;
const SO_RCVBUF = 8;
const SO_ATTACH_FILTER = 26;
const SO_RCVBUFFORCE = 33;
const SOL_PACKET = 263;
const PACKET_ADD_MEMBERSHIP = 1;
const PACKET_MR_PROMISC = 1;
const PACKET_MREQ_BYTES = 16;
const PACKET_STATISTICS = 6;
/** Returns the timestamp of the last packet read, as a struct timespec of two 64-bit words. */
const SIOCGSTAMPNS = 0x8907;
const SIOCGIFINDEX = 0x8933;
const SOCKADDR_LL_BYTES = 20;
const IFREQ_BYTES = 40;
const NAME_BYTES = 16;

/** A frame as large as generic segmentation offload makes them, with its Ethernet header. */
export const FRAME_BYTES_MAX = 65_536 + 18;

/** Interface types (ARPHRD) whose link-layer header has a pcap link type. */
const HARDWARE = { ethernet: 1, loopback: 772, wifi: 801, radiotap: 803 } as const;
const LINK_OF: ReadonlyMap<number, number> = new Map([
  [HARDWARE.ethernet, 1],
  [HARDWARE.loopback, 1],
  [HARDWARE.wifi, 105],
  [HARDWARE.radiotap, 127],
]);
/** The link type of all other interfaces (tun, WireGuard, PPP, IP tunnels), whose link-layer header the kernel strips. */
const RAW_IP = 101;

/**
 * A classic BPF filter that drops outgoing packets (PACKET_OUTGOING = 4) and keeps all others whole. On the loopback interface,
 * every outgoing packet is seen again as an incoming one.
 */
const ONLY_INCOMING = new Uint8Array(
  new BigUint64Array([
    0xffff_f004_0000_0028n, // ldh [packet type]
    0x0000_0004_0100_0015n, // jeq 4, next, skip one
    0x0000_0000_0000_0006n, // ret 0
    0x0004_0000_0000_0006n, // ret 262144
  ]).buffer,
);

/** A change of the interface's state during the capture. */
export type InterfaceEvent = 'down' | 'back';

export type PacketSocket = {
  /** The pcap link type of the frames. */
  readonly link: number;
  /** Reads one frame into `buffer`. Returns its size, or 0 if no frame is waiting. */
  read(buffer: Uint8Array): number;
  /** When the kernel received the frame that was read last: microseconds since 1970. */
  timeUs(): number;
  /** Frames that the kernel dropped because nobody read them in time, since the last call. */
  dropped(): number;
  /** Reopens the socket if another interface has taken the name, and returns any event since the last call. Call about once a second. */
  watch(): InterfaceEvent | undefined;
  close(): void;
};

const bytesOfU32 = (value: number): Uint8Array => {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value, true);
  return bytes;
};

const bindings = () => {
  const libc = koffi.load(null);
  return {
    socket: libc.func('int socket(int domain, int type, int protocol)'),
    // In a worker thread, Node's own close warns of a descriptor that Node has not opened.
    close: libc.func('int close(int fd)'),
    bind: libc.func('int bind(int fd, const uint8_t *address, uint32_t length)'),
    // Node's own read throws when no frame is waiting, which takes six times as long.
    recv: libc.func('int64_t recv(int fd, _Out_ uint8_t *buffer, size_t length, int flags)'),
    getsockname: libc.func(
      'int getsockname(int fd, _Out_ uint8_t *address, _Inout_ uint32_t *length)',
    ),
    setsockopt: libc.func(
      'int setsockopt(int fd, int level, int option, const uint8_t *value, uint32_t length)',
    ),
    getsockopt: libc.func(
      'int getsockopt(int fd, int level, int option, _Out_ uint8_t *value, _Inout_ uint32_t *length)',
    ),
    ioctl: libc.func('int ioctl(int fd, unsigned long request, _Inout_ uint8_t *argument)'),
  };
};
type Bindings = ReturnType<typeof bindings>;

/** Lists the interfaces in this thread's network namespace. */
const interfaces = (): string => {
  const lines = readFileSync('/proc/thread-self/net/dev', 'utf8').split('\n').slice(2);
  return lines.flatMap((line) => line.split(':', 1)[0]?.trim() || []).join(', ');
};

/** Returns the index of an interface in the socket's network namespace, or 0 if there is no such interface. */
const indexOf = (libc: Bindings, fd: number, name: string): number => {
  const request = new Uint8Array(IFREQ_BYTES);
  request.set(new TextEncoder().encode(name).subarray(0, NAME_BYTES - 1));
  if ((libc.ioctl(fd, SIOCGIFINDEX, request) as number) !== 0) return 0;
  return new DataView(request.buffer).getInt32(NAME_BYTES, true);
};

/** The index of the socket's interface. It is -1 for good once that was removed, even if an interface gets the same index later. */
const boundIndexOf = (libc: Bindings, fd: number): number => {
  const address = new Uint8Array(SOCKADDR_LL_BYTES);
  libc.getsockname(fd, address, [SOCKADDR_LL_BYTES]);
  return new DataView(address.buffer).getInt32(4, true);
};

type Opened = { readonly fd: number; readonly index: number; readonly hardware: number };

/** Opens a socket that is bound to one interface; closes it again when that fails. */
const openOn = (libc: Bindings, name: string, type: number, bufferBytes: number): Opened => {
  // With protocol 0, the socket receives nothing until it is bound.
  const fd = libc.socket(AF_PACKET, type | TYPE.nonBlocking | TYPE.closeOnExec, 0) as number;
  if (fd < 0) {
    const code = getSystemErrorName(-koffi.errno());
    const why =
      code === 'EPERM' || code === 'EACCES' ? 'run as root or give node CAP_NET_RAW' : code;
    throw new Error(`packets of ${name} cannot be read: ${why}`);
  }
  const index = indexOf(libc, fd, name);
  if (index === 0) {
    libc.close(fd);
    throw new Error(`there is no network interface ${name}; there are: ${interfaces()}`);
  }
  // The kernel caps the first request at net.core.rmem_max. The second has no cap, but needs CAP_NET_ADMIN.
  for (const option of [SO_RCVBUF, SO_RCVBUFFORCE]) {
    libc.setsockopt(fd, SOL_SOCKET, option, bytesOfU32(bufferBytes), 4);
  }
  const address = new Uint8Array(SOCKADDR_LL_BYTES);
  const view = new DataView(address.buffer);
  view.setUint16(0, AF_PACKET, true);
  view.setUint16(2, ETH_P_ALL, false);
  view.setInt32(4, index, true);
  const isBound = (libc.bind(fd, address, SOCKADDR_LL_BYTES) as number) === 0;
  if (!isBound || (libc.getsockname(fd, address, [SOCKADDR_LL_BYTES]) as number) !== 0) {
    libc.close(fd);
    throw new Error(`the network interface ${name} cannot be listened on`);
  }
  return { fd, index, hardware: view.getUint16(8, true) };
};

/** Attaches a BPF filter. The header is a struct sock_fprog: the number of instructions and their address. */
const attach = (libc: Bindings, fd: number, program: Uint8Array): boolean => {
  const header = new Uint8Array(16);
  const view = new DataView(header.buffer);
  view.setUint16(0, program.length / 8, true);
  view.setBigUint64(8, koffi.address(program), true);
  return (libc.setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, header, 16) as number) === 0;
};

/** Enables promiscuous mode until the socket is closed. Without it, a network card discards the frames of a mirror port. */
const hearAll = (libc: Bindings, { fd, index }: Opened): boolean => {
  const request = new Uint8Array(PACKET_MREQ_BYTES);
  const view = new DataView(request.buffer);
  view.setInt32(0, index, true);
  view.setUint16(4, PACKET_MR_PROMISC, true);
  return libc.setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, request, request.length) === 0;
};

/** Returns the frames that the kernel has dropped since the last call for this socket. */
const dropsOf = (libc: Bindings, fd: number): number => {
  const counts = new Uint8Array(8);
  libc.getsockopt(fd, SOL_PACKET, PACKET_STATISTICS, counts, [8]);
  return new DataView(counts.buffer).getUint32(4, true);
};

export type Listening = { readonly bufferBytes: number; readonly promiscuous: boolean };

/** Opens the type of socket that suits the interface. */
const listen = (libc: Bindings, name: string, { bufferBytes, promiscuous }: Listening): Opened => {
  const opened = openOn(libc, name, TYPE.raw, bufferBytes);
  if (promiscuous && opened.hardware === HARDWARE.ethernet && !hearAll(libc, opened)) {
    libc.close(opened.fd);
    throw new Error(
      `the network interface ${name} refuses promiscuous mode: set promiscuous: false`,
    );
  }
  if (!LINK_OF.has(opened.hardware)) {
    libc.close(opened.fd);
    return openOn(libc, name, TYPE.datagram, bufferBytes);
  }
  if (opened.hardware === HARDWARE.loopback && !attach(libc, opened.fd, ONLY_INCOMING)) {
    libc.close(opened.fd);
    throw new Error(`the network interface ${name} cannot be listened on: it takes no filter`);
  }
  return opened;
};

/** Throws an error that names the interface and the remedy. */
export const openPacketSocket = (name: string, listening: Listening): PacketSocket => {
  if (process.platform !== 'linux') throw new Error('live capture needs Linux');
  const libc = bindings();
  let { fd, hardware } = listen(libc, name, listening);
  const link = LINK_OF.get(hardware) ?? RAW_IP;
  const stamp = new Uint8Array(16);
  const stampView = new DataView(stamp.buffer);
  let isDown = false;
  /** The kernel reports that an interface is down ahead of the frames that still wait. These do not show that it is back. */
  let hasOldFrames = false;
  let event: InterfaceEvent | undefined;
  /** The drops of replaced sockets that have not been reported yet. */
  let droppedBefore = 0;

  const lookAfter = (): void => {
    const now = indexOf(libc, fd, name);
    if (now === 0 || now === boundIndexOf(libc, fd)) return;
    const anew = listen(libc, name, listening);
    droppedBefore += dropsOf(libc, fd);
    libc.close(fd);
    ({ fd, hardware } = anew);
    hasOldFrames = false;
    if ((LINK_OF.get(hardware) ?? RAW_IP) !== link) {
      throw new Error(`the network interface ${name} has become one of another kind`);
    }
  };
  return {
    link,
    read: (buffer) => {
      const size = libc.recv(fd, buffer, buffer.length, 0) as number;
      if (size >= 0) {
        if (hasOldFrames) return size;
        if (isDown) event = 'back';
        isDown = false;
        return size;
      }
      const errno = koffi.errno();
      hasOldFrames = errno === constants.errno.ENETDOWN;
      if (errno === constants.errno.EAGAIN) return 0;
      if (errno !== constants.errno.ENETDOWN) {
        throw new Error(`packets of ${name} cannot be read: ${getSystemErrorName(-errno)}`);
      }
      if (!isDown) event = 'down';
      isDown = true;
      return 0;
    },
    timeUs: () => {
      if ((libc.ioctl(fd, SIOCGSTAMPNS, stamp) as number) !== 0) return Date.now() * 1000;
      const seconds = Number(stampView.getBigInt64(0, true));
      return seconds * 1e6 + Math.floor(Number(stampView.getBigInt64(8, true)) / 1000);
    },
    dropped: () => {
      const all = droppedBefore + dropsOf(libc, fd);
      droppedBefore = 0;
      return all;
    },
    watch: () => {
      lookAfter();
      const happened = event;
      event = undefined;
      return happened;
    },
    close: () => void libc.close(fd),
  };
};

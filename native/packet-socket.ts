/**
 * Frames of a network interface (Linux AF_PACKET, packet(7)), both directions, with the kernel's time stamps. Needs
 * CAP_NET_RAW. The socket never blocks, so a thread that reads it can always be stopped. An interface may go down, or
 * be removed and made anew, as that of a tunnel is with each connection: the socket waits for it.
 */
import { closeSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';

const AF_PACKET = 17;
const TYPE = { raw: 3, datagram: 2, nonBlocking: 0x800 } as const;
const ETH_P_ALL = 3;
const SOL_SOCKET = 1;
const SO_ATTACH_FILTER = 26;
const SO_RCVBUFFORCE = 33;
const SOL_PACKET = 263;
const PACKET_ADD_MEMBERSHIP = 1;
const PACKET_MR_PROMISC = 1;
const PACKET_MREQ_BYTES = 16;
const PACKET_STATISTICS = 6;
/** Of the last packet read: struct timespec of two 64-bit words. */
const SIOCGSTAMPNS = 0x8907;
const SIOCGIFINDEX = 0x8933;
const SOCKADDR_LL_BYTES = 20;
const IFREQ_BYTES = 40;
const NAME_BYTES = 16;

/** A frame as large as generic segmentation offload makes them, with its Ethernet header. */
export const FRAME_BYTES_MAX = 65_536 + 18;

/** Kinds of interfaces (ARPHRD) whose frames begin with a header that captures have a link type for. */
const HARDWARE = { ethernet: 1, loopback: 772, wifi: 801, radiotap: 803 } as const;
const LINK_OF: ReadonlyMap<number, number> = new Map([
  [HARDWARE.ethernet, 1],
  [HARDWARE.loopback, 1],
  [HARDWARE.wifi, 105],
  [HARDWARE.radiotap, 127],
]);
/** All others (tun, WireGuard, PPP, IP tunnels): the kernel takes off what it is, and IP comes first. */
const RAW_IP = 101;

/**
 * Classic BPF: a packet that leaves (PACKET_OUTGOING = 4) is dropped, any other is kept whole. On the loopback interface
 * each comes in again.
 */
const ONLY_INCOMING = new Uint8Array(
  new BigUint64Array([
    0xffff_f004_0000_0028n, // ldh [packet type]
    0x0000_0004_0100_0015n, // jeq 4, next, skip one
    0x0000_0000_0000_0006n, // ret 0
    0x0004_0000_0000_0006n, // ret 262144
  ]).buffer,
);

/** What happens to the interface while it is listened on. */
export type InterfaceEvent = 'down' | 'back';

export type PacketSocket = {
  /** Link type of its frames, as captures number them. */
  readonly link: number;
  /** Reads one frame into `buffer`; its size, or 0 when none waits. */
  read(buffer: Uint8Array): number;
  /** When the kernel received the frame that was read last: microseconds since 1970. */
  timeUs(): number;
  /** Frames that the kernel dropped because nobody read them in time, since the last call. */
  dropped(): number;
  /** Looks after an interface that is away. To be called about once a second; what has happened since the last call. */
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
    bind: libc.func('int bind(int fd, const uint8_t *address, uint32_t length)'),
    // A read of Node's throws when nothing waits, and takes six times as long then.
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

/** Interfaces of the network that this thread is in. */
const interfaces = (): string => {
  const lines = readFileSync('/proc/thread-self/net/dev', 'utf8').split('\n').slice(2);
  return lines.flatMap((line) => line.split(':', 1)[0]?.trim() || []).join(', ');
};

/** In the network of the socket; 0 where there is none of this name. */
const indexOf = (libc: Bindings, fd: number, name: string): number => {
  const request = new Uint8Array(IFREQ_BYTES);
  request.set(new TextEncoder().encode(name).subarray(0, NAME_BYTES - 1));
  if ((libc.ioctl(fd, SIOCGIFINDEX, request) as number) !== 0) return 0;
  return new DataView(request.buffer).getInt32(NAME_BYTES, true);
};

type Opened = { readonly fd: number; readonly index: number; readonly hardware: number };

/** Opens a socket that is bound to one interface; closes it again when that fails. */
const openOn = (libc: Bindings, name: string, type: number, bufferBytes: number): Opened => {
  // Nothing comes in before it is bound: protocol 0.
  const fd = libc.socket(AF_PACKET, type | TYPE.nonBlocking, 0) as number;
  if (fd < 0) {
    throw new Error(`packets of ${name} cannot be read: run as root or give node CAP_NET_RAW`);
  }
  const index = indexOf(libc, fd, name);
  if (index === 0) {
    closeSync(fd);
    throw new Error(`there is no network interface ${name}; there are: ${interfaces()}`);
  }
  // Without CAP_NET_ADMIN the buffer keeps the system's size: more is dropped under a flood, and counted.
  libc.setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, bytesOfU32(bufferBytes), 4);
  const address = new Uint8Array(SOCKADDR_LL_BYTES);
  const view = new DataView(address.buffer);
  view.setUint16(0, AF_PACKET, true);
  view.setUint16(2, ETH_P_ALL, false);
  view.setInt32(4, index, true);
  const isBound = (libc.bind(fd, address, SOCKADDR_LL_BYTES) as number) === 0;
  if (!isBound || (libc.getsockname(fd, address, [SOCKADDR_LL_BYTES]) as number) !== 0) {
    closeSync(fd);
    throw new Error(`the network interface ${name} cannot be listened on`);
  }
  return { fd, index, hardware: view.getUint16(8, true) };
};

/** struct sock_fprog: the number of instructions, and where they are. */
const attach = (libc: Bindings, fd: number, program: Uint8Array): boolean => {
  const header = new Uint8Array(16);
  const view = new DataView(header.buffer);
  view.setUint16(0, program.length / 8, true);
  view.setBigUint64(8, koffi.address(program), true);
  return (libc.setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, header, 16) as number) === 0;
};

/** Without this a network card discards what a mirror port sends it. The kernel undoes it when the socket is closed. */
const hearAll = (libc: Bindings, { fd, index }: Opened): boolean => {
  const request = new Uint8Array(PACKET_MREQ_BYTES);
  const view = new DataView(request.buffer);
  view.setInt32(0, index, true);
  view.setUint16(4, PACKET_MR_PROMISC, true);
  return libc.setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, request, request.length) === 0;
};

export type Listening = { readonly bufferBytes: number; readonly promiscuous: boolean };

/** The socket that suits the kind of the interface. */
const listen = (libc: Bindings, name: string, { bufferBytes, promiscuous }: Listening): Opened => {
  const opened = openOn(libc, name, TYPE.raw, bufferBytes);
  if (promiscuous && opened.hardware === HARDWARE.ethernet && !hearAll(libc, opened)) {
    closeSync(opened.fd);
    throw new Error(
      `the network interface ${name} refuses promiscuous mode: set promiscuous: false`,
    );
  }
  if (!LINK_OF.has(opened.hardware)) {
    closeSync(opened.fd);
    return openOn(libc, name, TYPE.datagram, bufferBytes);
  }
  if (opened.hardware === HARDWARE.loopback && !attach(libc, opened.fd, ONLY_INCOMING)) {
    closeSync(opened.fd);
    throw new Error(`the network interface ${name} cannot be listened on: it takes no filter`);
  }
  return opened;
};

/** Throws an error that names the interface and the remedy. */
export const openPacketSocket = (name: string, listening: Listening): PacketSocket => {
  if (process.platform !== 'linux') throw new Error('live capture needs Linux');
  const libc = bindings();
  let { fd, index, hardware } = listen(libc, name, listening);
  const link = LINK_OF.get(hardware) ?? RAW_IP;
  const stamp = new Uint8Array(16);
  const stampView = new DataView(stamp.buffer);
  let isDown = false;
  /** It was removed: the socket hears nothing any more, even of a new interface of the same name. */
  let isGone = false;
  let event: InterfaceEvent | undefined;

  const lookAfter = (): void => {
    const now = indexOf(libc, fd, name);
    if (now !== index) isGone = true;
    if (now === 0 || !isGone) return;
    const anew = listen(libc, name, listening);
    closeSync(fd);
    ({ fd, index, hardware } = anew);
    isGone = false;
    if ((LINK_OF.get(hardware) ?? RAW_IP) !== link) {
      throw new Error(`the network interface ${name} has become one of another kind`);
    }
  };
  return {
    link,
    read: (buffer) => {
      const size = libc.recv(fd, buffer, buffer.length, 0) as number;
      if (size >= 0) {
        if (isDown) event = 'back';
        isDown = false;
        return size;
      }
      const errno = koffi.errno();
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
      const counts = new Uint8Array(8);
      libc.getsockopt(fd, SOL_PACKET, PACKET_STATISTICS, counts, [8]);
      return new DataView(counts.buffer).getUint32(4, true);
    },
    watch: () => {
      if (isDown) lookAfter();
      const happened = event;
      event = undefined;
      return happened;
    },
    close: () => closeSync(fd),
  };
};

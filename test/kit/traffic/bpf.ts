/** Runs tcpdump filters with libpcap: https://www.tcpdump.org/manpages/pcap.3pcap.html */
import koffi from 'koffi';

/** Debian uses an older soname for libpcap than other distributions. */
const opened = (): ReturnType<typeof koffi.load> => {
  try {
    return koffi.load('libpcap.so.0.8');
  } catch {
    return koffi.load('libpcap.so.1');
  }
};

const ERROR_BYTES = 256;
const PROGRAM_BYTES = 16;
const HEADER_BYTES = 32;
const NO_NETMASK = 0xffff_ffff;

/** Returns the 1-based numbers of the packets that match. Throws if the filter is invalid. */
export const selectedByBpf = (file: string, filter: string): readonly number[] => {
  const library = opened();
  const call = (declaration: string) => library.func(declaration);
  const next = call('void *pcap_next(void *, void *)');
  const fits = call('int pcap_offline_filter(void *, void *, void *)');
  const fault = Buffer.alloc(ERROR_BYTES);
  const capture = call('void *pcap_open_offline(const char *, void *)')(file, fault);
  if (capture === null) throw new Error(fault.toString());
  const [program, header] = [Buffer.alloc(PROGRAM_BYTES), Buffer.alloc(HEADER_BYTES)];
  try {
    const compile = call('int pcap_compile(void *, void *, const char *, int, uint32_t)');
    if (compile(capture, program, filter, 1, NO_NETMASK) !== 0) {
      throw new Error(`${filter}: ${call('const char *pcap_geterr(void *)')(capture)}`);
    }
    const numbers: number[] = [];
    for (let number = 1; ; number += 1) {
      const packet = next(capture, header);
      if (packet === null) return numbers;
      if (fits(program, header, packet) !== 0) numbers.push(number);
    }
  } finally {
    call('void pcap_freecode(void *)')(program);
    call('void pcap_close(void *)')(capture);
  }
};

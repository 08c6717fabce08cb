/** Lines of a table (RFC 4180 without line breaks in a cell, any separator), and addresses as text. */

/** Longest line that is read; a longer one is malformed. */
export const LINE_BYTES_MAX = 65_536;

const skipSpaces = (line: string, from: number): number => {
  let at = from;
  while (line[at] === ' ') at += 1;
  return at;
};

/** Splits a line into cells. Returns no cells if a quoted cell is malformed. Spaces around quotes are dropped. */
export const cellsOf = (line: string, separator = ','): string[] => {
  if (!line.includes('"')) return line.split(separator);
  const cells: string[] = [];
  let at = 0;
  while (at <= line.length) {
    const quoted = skipSpaces(line, at);
    if (line[quoted] !== '"') {
      const next = line.indexOf(separator, at);
      const end = next === -1 ? line.length : next;
      cells.push(line.slice(at, end));
      at = end + 1;
      continue;
    }
    let cell = '';
    at = quoted + 1;
    for (;;) {
      const quote = line.indexOf('"', at);
      if (quote === -1) return [];
      cell += line.slice(at, quote);
      at = quote + 1;
      if (line[at] !== '"') break;
      cell += '"';
      at += 1;
    }
    cells.push(cell);
    at = skipSpaces(line, at);
    if (at < line.length && line[at] !== separator) return [];
    at += 1;
  }
  return cells;
};

/** Some programs end each line with a separator. */
export const hasAll = (cells: readonly string[], count: number): boolean =>
  cells.length >= count && cells.slice(count).every((cell) => cell.trim() === '');

/** Four numbers of one to three digits, up to 255 each. */
const put4 = (text: string, out: Uint8Array, at: number): boolean => {
  let part = 0;
  let digits = 0;
  let value = 0;
  for (let i = 0; i < text.length; i += 1) {
    const code = text.charCodeAt(i);
    if (code === 0x2e) {
      if (digits === 0 || part === 3) return false;
      out[at + part] = value;
      part += 1;
      digits = 0;
      value = 0;
      continue;
    }
    digits += 1;
    value = value * 10 + code - 0x30;
    if (code < 0x30 || code > 0x39 || digits > 3 || value > 255) return false;
  }
  out[at + 3] = value;
  return part === 3 && digits > 0;
};

/** Writes the 16 bytes of an address (IPv4 as ::ffff:a.b.c.d). Returns false if the text is not an address. */
export const putAddress = (text: string, out: Uint8Array): boolean => {
  out.fill(0);
  if (!text.includes(':')) {
    out[10] = out[11] = 0xff;
    return put4(text, out, 12);
  }
  let head = text;
  let words = 8;
  const lastColon = text.lastIndexOf(':');
  if (text.includes('.')) {
    if (!put4(text.slice(lastColon + 1), out, 12)) return false;
    head = text[lastColon - 1] === ':' ? text.slice(0, lastColon + 1) : text.slice(0, lastColon);
    words = 6;
  }
  const halves = head.split('::');
  if (halves.length > 2) return false;
  const left = halves[0] === '' ? [] : (halves[0] ?? '').split(':');
  const right = (halves[1] ?? '') === '' ? [] : (halves[1] ?? '').split(':');
  const given = left.length + right.length;
  if (halves.length === 1 ? given !== words : given >= words) return false;
  const groups = [...left, ...Array.from({ length: words - given }, () => '0'), ...right];
  return groups.every((group, index) => {
    if (!/^[0-9a-f]{1,4}$/i.test(group)) return false;
    const value = Number.parseInt(group, 16);
    out[index * 2] = value >> 8;
    out[index * 2 + 1] = value & 0xff;
    return true;
  });
};

/** Like `putAddress`, but writes at `at` and caches the last address, because most rows repeat the previous row's. */
export const addressWriter = (): ((text: string, out: Uint8Array, at: number) => boolean) => {
  const bytes = new Uint8Array(16);
  let newest: string | undefined;
  return (text, out, at) => {
    if (text !== newest) {
      newest = putAddress(text.trim(), bytes) ? text : undefined;
      if (newest === undefined) return false;
    }
    out.set(bytes, at);
    return true;
  };
};

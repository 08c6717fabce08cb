/** The FNV-1a hash of the first `to` characters. Its 32 bits may be signed, which V8 stores without allocating; `>>> 0` drops the sign. */
export const fnv1a = (text: string, to: number = text.length): number => {
  let hash = 0x811c9dc5;
  for (let at = 0; at < to; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash;
};

/**
 * Recognises throwaway domains: they are under top-level domains that cost almost nothing, or their letters are random. Shops and
 * clubs have such names too, but people visit those with a browser.
 */
const ENDINGS: ReadonlySet<string> = new Set(
  `top xyz icu cyou sbs lat click shop online site website space fun pw buzz monster rest bond cfd quest hair
  beauty skin boats autos club life live world stream download racing loan win bid trade date review party
  science men gdn tk ml ga cf gq su`.split(/\s+/),
);

const OWN_LETTERS_MIN = 10;
const VOWELS = /[aeiouy]/g;
const VOWELS_SHARE_MAX = 0.24;
/** Words seldom have so many consonants in a row. */
const RUN = /[b-df-hj-np-tv-xz]{6}/;

const isDrawn = (own: string): boolean =>
  own.length >= OWN_LETTERS_MIN &&
  RUN.test(own) &&
  (own.match(VOWELS)?.length ?? 0) <= VOWELS_SHARE_MAX * own.length;

/** `own` is the first label of the registered domain, and `ending` is its top-level domain. */
export const isCheapName = (own: string, ending: string): boolean =>
  ENDINGS.has(ending) || isDrawn(own);

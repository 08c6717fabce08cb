/** The templates of one observation domain, which define the fields of its records. Their number and size are bounded. */
import { type Cells, clearCells, type Element, elementOf, putElement } from './elements.ts';
import { isOfUlogd } from './ulogd.ts';

type Field = { readonly element: Element | undefined; readonly length: number };
export type Template = {
  readonly fields: readonly Field[];
  /** The size of the shortest record. A shorter remainder of a set is padding. */
  readonly bytesMin: number;
  /** Whether its records describe the exporter instead of flows. */
  readonly isOptions: boolean;
  readonly isOfUlogd: boolean;
  /** Whether its records name the lower address first, whoever began. */
  readonly isSorted: boolean;
};

/** Marks a variable-length field (RFC 7011, 7). H3C uses it in NetFlow v9 as well. */
const VARIABLE = 0xffff;
const ENTERPRISE_BIT = 0x8000;
/** Routers have a few templates with a few dozen fields. Open vSwitch announces 89 templates, which leave 1,800 fields to store. */
const FIELDS_MAX = 256;
const TEMPLATES_MAX = 256;
const ALL_FIELDS_MAX = 4_096;
const FIRST_DATA_SET = 256;

export type Templates = { readonly byId: Map<number, Template>; fields: number };
export const newTemplates = (): Templates => ({ byId: new Map(), fields: 0 });

export const forget = (templates: Templates, id: number): void => {
  templates.fields -= templates.byId.get(id)?.fields.length ?? 0;
  templates.byId.delete(id);
};

/** Stores a template, replacing any with the same id. The oldest templates are evicted beyond the limits. */
const remember = (templates: Templates, id: number, template: Template): void => {
  forget(templates, id);
  templates.byId.set(id, template);
  templates.fields += template.fields.length;
  for (const oldest of templates.byId.keys()) {
    if (templates.byId.size <= TEMPLATES_MAX && templates.fields <= ALL_FIELDS_MAX) return;
    forget(templates, oldest);
  }
};

/** Parses the fields at `at`. Returns undefined if they are cut off or cannot describe a record. */
const fieldsAt = (view: DataView, at: number, end: number, count: number, isIpfix: boolean) => {
  const fields: Field[] = [];
  const ids: number[] = [];
  let next = at;
  let bytesMin = 0;
  while (fields.length < count) {
    if (next + 4 > end) return undefined;
    const id = view.getUint16(next, false);
    const length = view.getUint16(next + 2, false);
    const isForeign = isIpfix && (id & ENTERPRISE_BIT) !== 0;
    next += isForeign ? 8 : 4;
    if (next > end) return undefined;
    const enterprise = isForeign ? view.getUint32(next - 4, false) : 0;
    ids.push(id);
    fields.push({
      element: elementOf(isForeign ? id & ~ENTERPRISE_BIT : id, enterprise),
      length,
    });
    bytesMin += length === VARIABLE ? 1 : length;
  }
  return bytesMin === 0 ? undefined : { fields, ids, bytesMin, next };
};

const INTERFACE_SCOPE = 2;
const INGRESS = elementOf(10, 0);

/** NetFlow v9 scope fields (system, interface ...) have their own numbering, and only the interface is needed. */
const withScopes = (
  fields: readonly Field[],
  ids: readonly number[],
  scopes: number,
): readonly Field[] =>
  fields.map((field, index) =>
    index < scopes
      ? { ...field, element: ids[index] === INTERFACE_SCOPE ? INGRESS : undefined }
      : field,
  );

/** Merges adjacent unused fields so that they are skipped in one step, unless one has a variable length. */
const compacted = (fields: readonly Field[]): readonly Field[] => {
  const kept: Field[] = [];
  for (const field of fields) {
    const before = kept.at(-1);
    const length = (before?.length ?? VARIABLE) + field.length;
    if (length < VARIABLE && before?.element === undefined && field.element === undefined) {
      kept[kept.length - 1] = { element: undefined, length };
    } else kept.push(field);
  }
  return kept;
};

/** The reverse elements that end every template of `softflowd -b`, before the flags or the ICMP type. They have the enterprise bit. */
const REVERSED = [0x8001, 0x8002, 0x8005];

/**
 * Whether a template is that of `softflowd -b` (biflows.ts). Addresses cannot show this, because the clients of a private network are lower
 * than most of their servers too.
 */
const isSorted = (ids: readonly number[]): boolean =>
  REVERSED.every((id, at) => ids.at(at - REVERSED.length - 1) === id);

type Head = { readonly id: number; readonly count: number; readonly scopes: number };

const headAt = (view: DataView, at: number, isOptions: boolean, isIpfix: boolean): Head => {
  const id = view.getUint16(at, false);
  const first = view.getUint16(at + 2, false);
  if (!isOptions) return { id, count: first, scopes: 0 };
  const second = view.getUint16(at + 4, false);
  if (isIpfix) return { id, count: first, scopes: 0 };
  return { id, count: (first + second) / 4, scopes: first / 4 };
};

/**
 * Stores the templates of a set. Returns false if the set is malformed, in which case the
 * templates before the error are kept. It also returns false if it skips a template with too many fields.
 */
export const learnTemplates = (
  templates: Templates,
  view: DataView,
  from: number,
  end: number,
  { isOptions, isIpfix }: { readonly isOptions: boolean; readonly isIpfix: boolean },
): boolean => {
  let at = from;
  let isSound = true;
  // Zeros, and a remainder shorter than a header, are padding.
  while (end - at >= 4) {
    if (view.getUint16(at, false) === 0) break;
    const isWithdrawal = isIpfix && view.getUint16(at + 2, false) === 0;
    const headBytes = isOptions && !isWithdrawal ? 6 : 4;
    if (end - at < headBytes) break;
    if (isWithdrawal) {
      const id = view.getUint16(at, false);
      const all = [...templates.byId].filter(([, known]) => known.isOptions === isOptions);
      // Withdrawing the id of the set itself withdraws all templates of that kind.
      const gone = id < FIRST_DATA_SET ? all.map(([known]) => known) : [id];
      for (const known of gone) forget(templates, known);
      at += 4;
      continue;
    }
    const head = headAt(view, at, isOptions, isIpfix);
    if (head.id < FIRST_DATA_SET || !Number.isInteger(head.count)) return false;
    const found = fieldsAt(view, at + headBytes, end, head.count, isIpfix);
    if (found === undefined) return false;
    at = found.next;
    if (head.count > FIELDS_MAX) {
      // An earlier template with this id would misread the new records.
      forget(templates, head.id);
      isSound = false;
      continue;
    }
    const fields = compacted(withScopes(found.fields, found.ids, head.scopes));
    const { bytesMin, ids } = found;
    const habits = { isOfUlogd: isOfUlogd(ids), isSorted: isSorted(ids) };
    remember(templates, head.id, { fields, bytesMin, isOptions, ...habits });
  }
  return isSound;
};

/** Reads the record at `at` into `cells`. Returns the offset of the next record, or -1 if this one is cut off. */
export const readRecord = (
  template: Template,
  view: DataView,
  at: number,
  end: number,
  cells: Cells,
): number => {
  clearCells(cells);
  let next = at;
  for (const { element, length } of template.fields) {
    let bytes = length;
    if (length === VARIABLE) {
      if (next + 1 > end) return -1;
      bytes = view.getUint8(next);
      next += 1;
      if (bytes === 0xff) {
        if (next + 2 > end) return -1;
        bytes = view.getUint16(next, false);
        next += 2;
      }
    }
    if (next + bytes > end) return -1;
    if (element !== undefined) putElement(cells, element, view, next, bytes);
    next += bytes;
  }
  return next;
};

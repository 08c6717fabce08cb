/** Finds where an unresponsive thread spends its time, by profiling it from outside. */

/** What is read of a profile in the format of V8 (Chrome's .cpuprofile). Lines and columns count from 0. */
type Profile = {
  readonly nodes: readonly {
    readonly id: number;
    readonly callFrame: {
      readonly functionName: string;
      readonly url: string;
      readonly lineNumber: number;
      readonly columnNumber: number;
    };
    /** The number of samples with this frame at the top of the stack. */
    readonly hitCount?: number;
    readonly children?: readonly number[];
  }[];
};
type Node = Profile['nodes'][number];

/** The maximum number of profiles to take. */
const LOOKS_MAX = 10;

/** Excludes V8's own entries, such as (root), (program) and (garbage collector). */
const isCode = ({ callFrame }: Node): boolean =>
  callFrame.url !== '' && !callFrame.functionName.startsWith('(');

const frameOf = ({ callFrame }: Node): string => {
  const { functionName, url, lineNumber, columnNumber } = callFrame;
  const name = functionName === '' ? '<anonymous>' : functionName;
  return `${name} (${url}:${lineNumber + 1}:${columnNumber + 1})`;
};

/** Returns the most sampled function and its callers, innermost first. The result is empty if no sample hit JavaScript code. */
export const busiestStack = (profile: string): readonly string[] => {
  const { nodes } = JSON.parse(profile) as Profile;
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const callers = new Map(nodes.flatMap(({ id, children = [] }) => children.map((c) => [c, id])));
  const [busiest] = nodes
    .filter((node) => isCode(node) && (node.hitCount ?? 0) > 0)
    .sort((a, b) => (b.hitCount ?? 0) - (a.hitCount ?? 0));
  const stack: string[] = [];
  for (let at = busiest; at !== undefined; at = byId.get(callers.get(at.id) ?? -1)) {
    if (isCode(at)) stack.push(frameOf(at));
  }
  return stack;
};

/** Takes profiles with `look` until one shows code, because a thread may get no processor time during a profile. */
export const firstStack = async (look: () => Promise<string>): Promise<readonly string[]> => {
  for (let k = 0; k < LOOKS_MAX; k++) {
    const stack = busiestStack(await look());
    if (stack.length > 0) return stack;
  }
  return [];
};

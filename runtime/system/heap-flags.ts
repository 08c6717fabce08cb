/** V8 has one set of flags for the whole process, and those for the size of a heap win over the limit that a thread is given. */
const FLAG = /--max[-_](?:old[-_]space|heap)[-_]size[\w-]*/;

/** What to log at the start of a system whose threads are to have this limit. */
export const heapWarnings = (memoryMb: number | undefined): readonly string[] => {
  const flag = FLAG.exec([...process.execArgv, process.env.NODE_OPTIONS].join(' '))?.[0];
  if (memoryMb === undefined || flag === undefined) return [];
  return [
    `the threads' heap limit of ${memoryMb} MiB has no effect, because ${flag} applies to every thread; start Node without that flag`,
  ];
};

/** V8's flags apply to the whole process, and its heap size flags override a thread's own limit. */
const FLAG = /--max[-_](?:old[-_]space|heap)[-_]size[\w-]*/;

/** Returns a warning for the log if a flag overrides the threads' heap limit. */
export const heapWarnings = (memoryMb: number | undefined): readonly string[] => {
  const flag = FLAG.exec([...process.execArgv, process.env.NODE_OPTIONS].join(' '))?.[0];
  if (memoryMb === undefined || flag === undefined) return [];
  return [
    `the threads' heap limit of ${memoryMb} MiB has no effect, because ${flag} applies to every thread; start Node without that flag`,
  ];
};

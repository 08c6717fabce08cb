type MemoryUsage = Pick<NodeJS.MemoryUsage, 'rss' | 'heapUsed' | 'arrayBuffers'>;

/**
 * Node opens a file in /proc for these figures, and throws if there is no /proc or no free file descriptor. They are then 0, because
 * heartbeats and metrics must go on.
 */
export const memoryUsage = (): MemoryUsage => {
  try {
    return process.memoryUsage();
  } catch {
    return { rss: 0, heapUsed: 0, arrayBuffers: 0 };
  }
};

/** Times and ages in short form, with the exact value on hover. */
import { type PointerEvent, useEffect, useState } from 'react';
import { useLive } from '../node/live.ts';
import { ago, clockOf } from '../words/format.ts';

export const clock = clockOf();

/** Shows the exact time on hover. It is formatted only then, so that it does not slow down rendering. */
export const exactly = (ms: number) => ({
  onPointerEnter: ({ currentTarget }: PointerEvent<HTMLElement>) => {
    currentTarget.title = clock.exact(ms);
  },
});

/** The node's time, renewed each second: ages do not depend on how this browser's clock is set. */
export const useNow = (everyMs = 1000): number => {
  const { aheadMs } = useLive();
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), everyMs);
    return () => clearInterval(timer);
  }, [everyMs]);
  return now + aheadMs;
};

/** The node's time when it last answered. An attack ends by a lack of reports, which says nothing while the node is not heard. */
export const useKnownUntil = (): number => useLive().overview?.atMs ?? Date.now();

export const Moment = ({ ms, seconds = false }: { ms: number; seconds?: boolean }) => {
  const { aheadMs } = useLive();
  const write = seconds ? clock.second : clock.short;
  return (
    <time dateTime={new Date(ms).toISOString()} {...exactly(ms)}>
      {write(ms, Date.now() + aheadMs)}
    </time>
  );
};

export const Age = ({ ms }: { ms: number }) => {
  const now = useNow();
  return (
    <time dateTime={new Date(ms).toISOString()} {...exactly(ms)}>
      {ago(now - ms)}
    </time>
  );
};

/** The frame of every page: the navigation, the age of the data, and banners for when it is out of date. */
import { type ComponentType, lazy, Suspense, useEffect, useRef } from 'react';
import { Link, Route, Switch, useLocation } from 'wouter';
import { isLostIn, startLive, useLive, useReturn } from './node/live.ts';
import { useOutdated } from './node/outdated.ts';
import { client } from './node/queries.ts';
import { askWhoIsHere, useMayRead, useSession } from './node/session.ts';
import { Now } from './pages/now.tsx';
import { Guarded } from './parts/guarded.tsx';
import { Stranger, Who } from './parts/login.tsx';
import { Age, Moment } from './parts/moment.tsx';
import { Blank } from './parts/states.tsx';
import { thingsIn, waitingOf } from './words/waiting.ts';

/** Loads a page's code when the page is opened. Only the start page is loaded eagerly. */
const later = (load: () => Promise<ComponentType>) => lazy(async () => ({ default: await load() }));
const Incidents = later(async () => (await import('./pages/incidents.tsx')).Incidents);
const Incident = later(async () => (await import('./pages/incident.tsx')).Incident);
const Enforcement = later(async () => (await import('./pages/enforcement.tsx')).Enforcement);
const PolicyPage = later(async () => (await import('./pages/policy.tsx')).PolicyPage);
const Actors = later(async () => (await import('./pages/actors.tsx')).Actors);
const Trace = later(async () => (await import('./pages/traces.tsx')).Trace);
const Committee = later(async () => (await import('./pages/committee.tsx')).Committee);
const Block = later(async () => (await import('./pages/block.tsx')).Block);
const Audit = later(async () => (await import('./pages/audit.tsx')).Audit);
const Settings = later(async () => (await import('./pages/settings.tsx')).Settings);

const PAGES = [
  ['/', 'Now'],
  ['/incidents', 'Incidents'],
  ['/enforcement', 'Enforcement'],
  ['/actors', 'Actors'],
  ['/committee', 'Committee'],
  ['/audit', 'Audit'],
  ['/settings', 'Settings'],
] as const;

const Freshness = () => {
  const { heardMs, aheadMs, isConnected } = useLive();
  if (heardMs === 0) return null;
  return (
    <p className={`live ${isConnected ? '' : 'waiting'}`}>
      <i />
      {isConnected ? 'live, ' : 'not connected, heard '}
      <Age ms={heardMs + aheadMs} />
    </p>
  );
};

const Away = () => {
  const { heardMs, aheadMs, isConnected } = useLive();
  if (isConnected) return null;
  return (
    <div className="banner" role="status">
      {heardMs === 0 ? (
        'The node does not answer yet. This page goes on asking.'
      ) : (
        <>
          The node has not answered since <Moment ms={heardMs + aheadMs} seconds />.{' '}
          <small>What stands here is from then. The page comes back by itself.</small>
        </>
      )}
    </div>
  );
};

const Outdated = () => {
  const { aheadMs, isConnected } = useLive();
  const old = useOutdated();
  if (!isConnected || old === undefined) return null;
  return (
    <div className="banner" role="status">
      Part of this page is from <Moment ms={old.dataUpdatedAt + aheadMs} seconds />.{' '}
      <small>It could not be renewed: {old.error?.message}</small>
    </div>
  );
};

const Navigation = ({ at }: { at: string }) => {
  const { overview } = useLive();
  const waiting = overview === undefined ? 0 : thingsIn(waitingOf(overview));
  const isHere = (path: string): boolean => (path === '/' ? at === '/' : at.startsWith(path));
  const list = useRef<HTMLElement>(null);
  // On a phone the names of the pages are a line that scrolls.
  // biome-ignore lint/correctness/useExhaustiveDependencies: another page is another current link
  useEffect(() => {
    const current = list.current!.querySelector('[aria-current]');
    current?.scrollIntoView({ block: 'nearest', inline: 'center' });
  }, [at]);
  return (
    <nav aria-label="Pages" ref={list}>
      <b>CyberMesh</b>
      {PAGES.map(([path, name]) => (
        <Link key={path} href={path} aria-current={isHere(path) ? 'page' : undefined}>
          {name}
          {path === '/' && waiting > 0 && (
            <span>
              {waiting}
              <span className="hidden">
                {' '}
                {waiting === 1 ? 'thing waits' : 'things wait'} for you
              </span>
            </span>
          )}
        </Link>
      ))}
      <footer>
        {overview?.node}
        <Who />
      </footer>
    </nav>
  );
};

const Views = ({ at }: { at: string }) => (
  <>
    <Freshness />
    <Away />
    <Outdated />
    <Guarded key={at}>
      <Suspense fallback={<p className="soft">One moment …</p>}>
        <Switch>
          <Route path="/" component={Now} />
          <Route path="/incidents" component={Incidents} />
          <Route path="/incidents/:id" component={Incident} />
          <Route path="/enforcement" component={Enforcement} />
          <Route path="/enforcement/:id" component={PolicyPage} />
          <Route path="/actors" component={Actors} />
          <Route path="/actors/traces/:id" component={Trace} />
          <Route path="/committee" component={Committee} />
          <Route path="/committee/blocks/:height" component={Block} />
          <Route path="/audit" component={Audit} />
          <Route path="/settings" component={Settings} />
          <Route>
            <Blank title="There is no such page.">
              <Link href="/">Now</Link> says what is going on.
            </Blank>
          </Route>
        </Switch>
      </Suspense>
    </Guarded>
  </>
);

/** A node that was away may have restarted, which can change answers that are not polled, such as its settings. */
const renew = (): void => void client.refetchQueries({ type: 'active', stale: true });

export const App = () => {
  const [at] = useLocation();
  const main = useRef<HTMLElement>(null);
  const live = useLive();
  const isLost = isLostIn(live);
  const session = useSession();
  const mayRead = useMayRead();
  useEffect(() => (mayRead ? startLive() : undefined), [mayRead]);
  useEffect(() => {
    // A restart of the node ends all sessions.
    if (isLost || live.isRefused) askWhoIsHere();
  }, [isLost, live.isRefused]);
  useReturn(renew);
  const shown = useRef(at);
  useEffect(() => {
    // After a navigation, keyboard users continue at the top of the new page.
    if (shown.current !== at) main.current?.focus();
    shown.current = at;
    const name = PAGES.findLast(([path]) => at.startsWith(path))?.[1] ?? 'CyberMesh';
    document.title = `${name} · CyberMesh`;
  }, [at]);
  return (
    <div className="frame">
      <a className="skip" href="#main">
        To the content
      </a>
      <Navigation at={at} />
      <main id="main" ref={main} tabIndex={-1} className={isLost ? 'stale' : ''}>
        {session?.role === null ? <Stranger logins={session.logins} /> : <Views at={at} />}
      </main>
    </div>
  );
};

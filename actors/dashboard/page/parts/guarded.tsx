/**
 * An error boundary, so that navigation still works when a page throws. The usual cause is that its code could not be loaded while
 * the node was down.
 */
import { Component, type ReactNode, useEffect } from 'react';
import { FIRST } from '#actors/api/client.ts';
import { ask } from '../node/api.ts';
import { useReturn } from '../node/live.ts';
import { Blank } from './states.tsx';

const loadAgain = (): void => window.location.reload();

/** Whether a view has failed since the page was loaded. A reload resets it, so a lasting fault causes no loop. */
let hasFallen = false;

/** A later failure may be the browser's memory of the first. Without the node, a reload would leave only the browser's error page. */
const loadAgainIfRepeated = (): (() => void) => {
  const left = new AbortController();
  // A failed request needs no report: the fault is on the screen, and the node's return reloads the page.
  if (hasFallen) ask(FIRST.overview, { signal: left.signal }).then(loadAgain, () => {});
  hasFallen = true;
  return () => left.abort();
};

const Fallen = ({ fault }: { fault: Error }) => {
  // A browser does not ask again for a module that has failed, until the page is reloaded.
  useReturn(loadAgain);
  useEffect(loadAgainIfRepeated, []);
  return (
    <>
      <Blank title="This page could not be shown.">{fault.message}</Blank>
      <button type="button" onClick={loadAgain}>
        Load it again
      </button>
    </>
  );
};

type Caught = { readonly fault: Error | undefined };

export class Guarded extends Component<{ readonly children: ReactNode }, Caught> {
  override state: Caught = { fault: undefined };

  static getDerivedStateFromError(fault: Error): Caught {
    return { fault };
  }

  override render(): ReactNode {
    const { fault } = this.state;
    return fault === undefined ? this.props.children : <Fallen fault={fault} />;
  }
}

/**
 * An error boundary, so that navigation still works when a page throws. The usual cause is that its code could not be loaded while
 * the node was down.
 */
import { Component, type ReactNode } from 'react';
import { useReturn } from '../node/live.ts';
import { Blank } from './states.tsx';

const loadAgain = (): void => window.location.reload();

const Fallen = ({ fault }: { fault: Error }) => {
  // A browser does not ask again for a module that has failed, until the page is reloaded.
  useReturn(loadAgain);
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

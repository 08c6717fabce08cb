/** Placeholders for data that is loading, missing or has failed. Each says which, and what to do. */
import type { UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { Refusal } from '../node/api.ts';
import type { Standing } from '../words/terms.ts';

export const Chip = ({ text, tone }: Standing) => <span className={`chip ${tone}`}>{text}</span>;

export const Blank = ({ title, children }: { title: string; children?: ReactNode }) => (
  <div className="blank">
    <strong>{title}</strong>
    {children !== undefined && <p className="soft">{children}</p>}
  </div>
);

const wordsFor = (fault: Error): { readonly title: string; readonly text: string } => {
  const status = fault instanceof Refusal ? fault.status : -1;
  if ([0, 502, 504].includes(status))
    return { title: 'The node does not answer.', text: 'This page asks again by itself.' };
  if (status === 401) return { title: 'You are not logged in.', text: fault.message };
  if (status === 403) return { title: 'You may not see this.', text: fault.message };
  if (status === 404) return { title: 'There is no such thing here.', text: fault.message };
  if (status === 503) return { title: 'This node cannot say.', text: fault.message };
  return { title: 'This could not be shown.', text: fault.message };
};

export const Failed = ({ fault }: { fault: Error }) => {
  const { title, text } = wordsFor(fault);
  return <Blank title={title}>{text}</Blank>;
};

/** Renders a query's data, or its loading or error state. */
export const Answer = <T,>({
  of,
  children,
}: {
  of: Pick<UseQueryResult<T>, 'data' | 'error'>;
  children: (data: T) => ReactNode;
}) => {
  if (of.data !== undefined) return children(of.data);
  return of.error === null ? <p className="soft">One moment …</p> : <Failed fault={of.error} />;
};

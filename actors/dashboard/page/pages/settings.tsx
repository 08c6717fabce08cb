/** The configuration in force, and where each value came from. */
import { Fragment } from 'react';
import { useSearchParams } from 'wouter';
import type { AnswerOf } from '#actors/api/client.ts';
import { useAnswer } from '../node/queries.ts';
import { Answer, Blank } from '../parts/states.tsx';
import { count } from '../words/format.ts';

const textOf = (value: unknown): string =>
  typeof value === 'string' ? value : JSON.stringify(value);

/** Allows a line break after each dot, without adding characters to copied text. */
const Breakable = ({ path }: { path: string }) =>
  path.split('.').map((part, k) => (
    <Fragment key={k}>
      {k > 0 && (
        <>
          .<wbr />
        </>
      )}
      {part}
    </Fragment>
  ));

export const Settings = () => {
  const settings = useAnswer<AnswerOf<'GET /runtime/settings'>>('/runtime/settings');
  const [search, setSearch] = useSearchParams();
  const find = search.get('find') ?? '';
  const isAll = search.has('all');
  const change = (next: { readonly find: string; readonly isAll: boolean }): void =>
    setSearch(
      { ...(next.find !== '' && { find: next.find }), ...(next.isAll && { all: '' }) },
      { replace: true },
    );
  return (
    <Answer of={settings}>
      {({ settings: all }) => {
        const own = all.filter((one) => isAll || one.source !== 'default');
        const shown = own.filter(({ path, value }) =>
          `${path} ${textOf(value)}`.toLowerCase().includes(find.toLowerCase()),
        );
        return (
          <>
            <h1>
              {count(own.length, 'setting')} {isAll ? 'in force.' : 'differ from their default.'}
            </h1>
            <div className="row">
              <input
                type="search"
                aria-label="Search settings"
                placeholder="Path or value"
                value={find}
                onChange={({ target }) => change({ find: target.value, isAll })}
              />
              <button
                type="button"
                aria-pressed={isAll}
                onClick={() => change({ find, isAll: !isAll })}
              >
                Defaults, too
              </button>
            </div>
            {shown.length === 0 && <Blank title="Nothing fits." />}
            <section className="card wide" aria-label="Settings" hidden={shown.length === 0}>
              <table>
                <thead>
                  <tr>
                    <th>Setting</th>
                    <th>Value</th>
                    <th className="narrow-hidden">From</th>
                  </tr>
                </thead>
                <tbody>
                  {shown.map(({ path, value, source }) => (
                    <tr key={path}>
                      <td>
                        <code>
                          <Breakable path={path} />
                        </code>
                      </td>
                      <td>
                        <code>{textOf(value)}</code>
                      </td>
                      <td className="narrow-hidden">
                        <small>{source}</small>
                      </td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </section>
          </>
        );
      }}
    </Answer>
  );
};

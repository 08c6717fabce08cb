/** Shows who is logged in, and the login methods of this node. */
import { type FormEvent, useState } from 'react';
import { ask, PREFIX } from '../node/api.ts';
import { client } from '../node/queries.ts';
import { logInWith, type Session, useSession } from '../node/session.ts';
import { Dialog, DialogEnd } from './dialog.tsx';

const MAY = {
  viewer: 'you may read',
  operator: 'you may read and decide',
  admin: 'you may do all',
};

const logIn = async (data: FormData, isByToken: boolean): Promise<void> => {
  const word = (name: string): string => String(data.get(name) ?? '');
  if (!isByToken) {
    await ask('/login', { method: 'POST', body: { name: word('name'), password: word('secret') } });
    return;
  }
  const token = word('secret').trim();
  // The browser would refuse to send it, which looks like a node that does not answer.
  if (/[^ -~]/.test(token)) throw new Error('That is not a token: it has characters beyond ASCII.');
  logInWith(token);
  const session = await ask<Session>('/session').catch((fault: unknown) => {
    logInWith('');
    throw fault;
  });
  if (session.by === 'operator-token') return;
  logInWith('');
  throw new Error('That is not the token of this node.');
};

const LogOut = ({ by }: Pick<Session, 'by'>) => {
  const [fault, setFault] = useState('');
  const logOut = async (): Promise<void> => {
    logInWith('');
    setFault('');
    await ask('/logout', { method: 'POST', body: {} }).catch(({ message }: Error) => {
      // Only the node can end a session. The page forgets a token by itself, and that node may have no sessions.
      if (by === 'password' || by === 'oidc') setFault(`You may still be logged in. ${message}`);
    });
    await client.invalidateQueries();
  };
  return (
    <>
      <button type="button" className="quiet" onClick={() => void logOut()}>
        Log out
      </button>
      {fault !== '' && (
        <p className="bad" role="alert">
          {fault}
        </p>
      )}
    </>
  );
};

type FormProps = { readonly logins: Session['logins']; readonly onEnd: () => void };

const LoginForm = ({ logins, onEnd }: FormProps) => {
  const [isByToken, setByToken] = useState(!logins.includes('password'));
  const [fault, setFault] = useState('');
  const send = async (event: FormEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    try {
      await logIn(new FormData(event.currentTarget), isByToken);
      onEnd();
      await client.invalidateQueries();
    } catch (refusal) {
      setFault((refusal as Error).message);
    }
  };
  return (
    <Dialog title="Log in" onClose={onEnd}>
      <form onSubmit={(event) => void send(event)}>
        {!isByToken && (
          <label>
            Name
            <input name="name" autoComplete="username" required />
          </label>
        )}
        <label>
          {isByToken ? 'Token of the operator' : 'Password'}
          <input name="secret" type="password" autoComplete="current-password" required />
        </label>
        <DialogEnd fault={fault} label="Log in" onLeave={onEnd} />
        {logins.includes('oidc') && (
          <p>
            <a href={`${PREFIX}/login/oidc`}>Log in with the account of your organisation</a>
          </p>
        )}
        {logins.includes('password') && logins.includes('operator-token') && (
          <button type="button" className="quiet" onClick={() => setByToken(!isByToken)}>
            {isByToken ? 'Log in with an account' : 'Log in with the token of the operator'}
          </button>
        )}
      </form>
    </Dialog>
  );
};

const LogIn = ({ logins, look }: Pick<Session, 'logins'> & { look: 'first' | 'quiet' }) => {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" className={look} onClick={() => setOpen(true)}>
        Log in
      </button>
      {isOpen && <LoginForm logins={logins} onEnd={() => setOpen(false)} />}
    </>
  );
};

export const Who = () => {
  const session = useSession();
  if (session === undefined) return null;
  const { name, role, by, logins } = session;
  const isKnown = by !== null && by !== 'loopback';
  return (
    <div>
      {role === null ? 'not logged in' : `${name}: ${MAY[role]}`}
      <br />
      {isKnown && <LogOut by={by} />}
      {!isKnown && logins.length > 0 && <LogIn logins={logins} look="quiet" />}
    </div>
  );
};

/** Replaces every page for a user who is not logged in. */
export const Stranger = ({ logins }: Pick<Session, 'logins'>) => (
  <>
    <div>
      <h1>Log in to see this node.</h1>
      <p className="soft">It answers, and tells nothing to people whom it does not know.</p>
    </div>
    <p>
      <LogIn logins={logins} look="first" />
    </p>
  </>
);

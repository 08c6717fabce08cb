/** An action that an operator can take. It describes its effect, asks for a reason, and shows the outcome. */
import { type FormEvent, type ReactNode, useState } from 'react';
import { ask } from '../node/api.ts';
import { client } from '../node/queries.ts';
import { type Role, useMayOrder } from '../node/session.ts';
import { type Outcome, outcomeSays } from '../words/outcome.ts';
import { Dialog, DialogEnd } from './dialog.tsx';

type Props = {
  /** Users with a lower role see no button. */
  readonly needs: Role;
  /** The text of the button, e.g. "Take back the block". */
  readonly label: string;
  /** What it does, in a sentence. */
  readonly says: string;
  readonly method?: 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly body?: object;
  /** Additional form fields. `bodyOf` converts their values for the request body. */
  readonly fields?: ReactNode;
  readonly bodyOf?: (form: FormData) => object;
  /** Whether the user must give a reason. */
  readonly hasReason?: boolean;
  readonly isFirst?: boolean;
  /** Receives the outcome, for an order whose success removes its own button. */
  readonly onSaid?: (said: string) => void;
};

type Asking = Props & { readonly onEnd: (said?: string) => void };

const Question = ({ label, says, path, hasReason = true, onEnd, ...rest }: Asking) => {
  const { method = 'POST', body, fields, bodyOf } = rest;
  const [fault, setFault] = useState('');
  const [isBusy, setBusy] = useState(false);
  const give = async (event: FormEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const reason = String(form.get('reason') ?? '').trim();
    const whole = { ...body, ...bodyOf?.(form), ...(hasReason && { reason }) };
    const isEmpty = body === undefined && bodyOf === undefined && !hasReason;
    setBusy(true);
    try {
      const outcome = await ask<Outcome>(path, { method, ...(!isEmpty && { body: whole }) });
      onEnd(outcomeSays(outcome ?? {}));
      await client.invalidateQueries();
    } catch (refusal) {
      setFault((refusal as Error).message);
      setBusy(false);
    }
  };
  return (
    <Dialog title={`${label}?`} onClose={() => onEnd()}>
      <form onSubmit={(event) => void give(event)}>
        <p>{says}</p>
        {fields}
        {hasReason && (
          <label>
            Reason, for the record
            <input name="reason" required maxLength={200} autoComplete="off" />
          </label>
        )}
        <DialogEnd fault={fault} label={label} isBusy={isBusy} onLeave={() => onEnd()} />
      </form>
    </Dialog>
  );
};

export const Order = (props: Props) => {
  const { needs, label, method = 'POST', path, isFirst = false, onSaid } = props;
  const may = useMayOrder(needs, method, path);
  const [isOpen, setOpen] = useState(false);
  const [said, setSaid] = useState('');
  if (!may) return null;
  const end = (outcome = ''): void => {
    setOpen(false);
    setSaid(outcome);
    onSaid?.(outcome);
  };
  return (
    <>
      <button type="button" className={isFirst ? 'first' : ''} onClick={() => setOpen(true)}>
        {label}
      </button>
      {said !== '' && <span role="status">{said}</span>}
      {isOpen && <Question {...props} onEnd={end} />}
    </>
  );
};

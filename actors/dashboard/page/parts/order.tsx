/** An action that an operator can take. It describes its effect, asks for a reason, and shows the outcome. */
import { type FormEvent, type ReactNode, useRef, useState } from 'react';
import { IN_PROGRESS } from '#actors/api/client.ts';
import { ask, Refusal } from '../node/api.ts';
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

type Asking = Props & {
  readonly onEnd: (said?: string) => void;
  /** Receives an outcome that arrives after the dialog was closed. */
  readonly onLate: (said: string) => void;
};

/** `typed` holds the path and the values of the form. The body can differ for the same values, since it may count from the present. */
type Attempt = { readonly typed: string; readonly key: string; readonly body: object };

/** `randomUUID` is missing on a page that a proxy serves without TLS. */
const newKey = (): string => crypto.getRandomValues(new Uint32Array(4)).join('-');

/** Whether the failure is not the node's own answer, which may have been lost on its way. */
const isUnanswered = (fault: unknown): boolean =>
  !(fault instanceof Refusal) || [0, 502, 504].includes(fault.status);

/** Whether the node may hold a signed order, with which it goes on if the same key comes again. */
const isUnfinished = (fault: unknown): boolean => fault instanceof Refusal && fault.status === 503;

/** Whether the order itself was refused. The node would answer its key with the same refusal even after the cause has gone. */
const isRejected = (fault: unknown): boolean =>
  fault instanceof Refusal &&
  [400, 404, 409].includes(fault.status) &&
  fault.message !== IN_PROGRESS;

const Question = ({ label, says, path, hasReason = true, onEnd, onLate, ...rest }: Asking) => {
  const { method = 'POST', body, fields, bodyOf } = rest;
  const [fault, setFault] = useState('');
  const [isBusy, setBusy] = useState(false);
  const unanswered = useRef<Attempt>(undefined);
  const give = async (event: FormEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const element = event.currentTarget;
    const form = new FormData(element);
    const reason = String(form.get('reason') ?? '').trim();
    const whole = { ...body, ...bodyOf?.(form), ...(hasReason && { reason }) };
    const isEmpty = body === undefined && bodyOf === undefined && !hasReason;
    const typed = JSON.stringify([path, ...form]);
    const last = unanswered.current;
    const attempt = last?.typed === typed ? last : { typed, key: newKey(), body: whole };
    setBusy(true);
    try {
      const call = { method, key: attempt.key, ...(!isEmpty && { body: attempt.body }) };
      const outcome = await ask<Outcome>(path, call);
      (element.isConnected ? onEnd : onLate)(outcomeSays(outcome ?? {}));
      await client.invalidateQueries();
    } catch (refusal) {
      let { message } = refusal as Error;
      if (isUnanswered(refusal)) {
        unanswered.current = attempt;
        message += ' The order may have been carried out anyway.';
      } else if (isUnfinished(refusal)) unanswered.current = attempt;
      else if (attempt === last && isRejected(refusal)) unanswered.current = undefined;
      (element.isConnected ? setFault : onLate)(message);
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
  const say = (outcome: string): void => {
    setSaid(outcome);
    onSaid?.(outcome);
  };
  const end = (outcome = ''): void => {
    setOpen(false);
    say(outcome);
  };
  return (
    <>
      <button type="button" className={isFirst ? 'first' : ''} onClick={() => setOpen(true)}>
        {label}
      </button>
      {said !== '' && <span role="status">{said}</span>}
      {isOpen && <Question {...props} onEnd={end} onLate={say} />}
    </>
  );
};

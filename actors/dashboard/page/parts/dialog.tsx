/** A modal dialog. The browser keeps the focus in it, and Escape closes it. */
import { type ReactNode, useId, useLayoutEffect, useRef } from 'react';

type Props = { readonly title: string; readonly onClose: () => void; readonly children: ReactNode };

export const Dialog = ({ title, onClose, children }: Props) => {
  const place = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = place.current!;
    dialog.showModal();
    // The browser gives the focus back only if the dialog is closed before it is removed.
    return () => dialog.close();
  }, []);
  return (
    <dialog ref={place} aria-labelledby={id} onClose={onClose}>
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
};

type EndProps = {
  /** Why the last try was refused; '' for none. */
  readonly fault: string;
  /** The text of the submit button. */
  readonly label: string;
  readonly isBusy?: boolean;
  readonly onLeave: () => void;
};

/** The footer of a dialog's form: the error message and the submit and cancel buttons. */
export const DialogEnd = ({ fault, label, isBusy = false, onLeave }: EndProps) => (
  <>
    {fault !== '' && (
      <p className="bad" role="alert">
        {fault}
      </p>
    )}
    <div className="row">
      <button type="submit" className="first" disabled={isBusy}>
        {isBusy ? 'One moment …' : label}
      </button>
      <button type="button" onClick={onLeave}>
        Leave it
      </button>
    </div>
  </>
);

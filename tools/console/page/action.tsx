import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { formatCommand } from '../../admin/format/shell-command.ts';
import type { ApiError } from './client.ts';
import { useOperator } from './operator.ts';
import { Failure, type Steps } from './parts.tsx';

interface ActionProps {
  readonly label: string;
  readonly question: ComponentChildren;
  /** The dialog's content. Its fields need a `name`, and no state. */
  readonly children?: ComponentChildren;
  readonly isHarmful?: boolean;
  readonly isDisabled?: boolean;
  /** Performs the action with the values of the fields. The dialog closes if it succeeds. */
  readonly run: (fields: Fields) => Promise<unknown>;
}

/** Values by name. An unchecked box has none. */
export type Fields = Readonly<Record<string, string | undefined>>;

/**
 * A button that asks for confirmation. The dialog keeps the properties of the moment of the click,
 * so it does what it has shown, whatever the page learns meanwhile.
 */
export function Action(props: ActionProps) {
  const [opened, setOpened] = useState<ActionProps>();
  return (
    <>
      <button
        type="button"
        class={props.isHarmful ? 'harmful quiet' : ''}
        disabled={props.isDisabled}
        onClick={() => setOpened(props)}
      >
        {props.label}…
      </button>
      {opened && <Dialog {...opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

/** Says whether a failed change was made, and what to do, by the error's code. */
function listSteps(): Steps {
  const unknown = 'It is unknown whether the change was made.';
  const check = 'check on the page whether it shows the change, before you try again.';
  return {
    'view-outdated': 'Nothing was changed. Close this dialog, and look at the new state.',
    'store-unavailable':
      'Nothing was changed. Try again when the table responds, or run ' +
      `\`npx ${formatCommand('doctor')}\` to find out why it doesn’t.`,
    'outcome-unknown': `${unknown} When the table responds again, ${check}`,
    gone: `${unknown} If the console has stopped, start it again and open the new address. Then ${check}`,
  };
}

function Dialog(props: ActionProps & { readonly onClose: () => void }) {
  const { label, question, children, isHarmful, run, onClose } = props;
  const { notify } = useOperator();
  const dialog = useRef<HTMLDialogElement>(null);
  const form = useRef<HTMLFormElement>(null);
  const [failure, setFailure] = useState<ApiError>();
  const [isBusy, setBusy] = useState(false);
  const wasConfirmed = useRef(false);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => {
      if (!element?.open || wasConfirmed.current) return;
      notify(`“${label}” was canceled, because the state has changed meanwhile.`);
    };
  }, []);
  const act = async () => {
    wasConfirmed.current = true;
    setFailure(undefined);
    setBusy(true);
    try {
      await run(Object.fromEntries(new FormData(form.current ?? undefined)) as Fields);
      dialog.current?.close();
    } catch (error) {
      const { code, message } = error as ApiError;
      // An operator who has stopped waiting still needs the outcome.
      if (!dialog.current?.open)
        notify(`${label}: ${listSteps()[code] ?? 'It failed.'}`, [message]);
      // After an unknown outcome, a change of the state may be this dialog's own.
      wasConfirmed.current = code === 'outcome-unknown' || code === 'gone';
      setFailure(error as ApiError);
    }
    setBusy(false);
  };
  return (
    <dialog ref={dialog} aria-label={label} onClose={onClose}>
      <h2>{question}</h2>
      <form ref={form} onSubmit={(event) => event.preventDefault()}>
        {children}
      </form>
      <Failure failure={failure} steps={listSteps()} />
      <footer>
        <button type="button" onClick={() => dialog.current?.close()}>
          {isBusy ? 'Close' : 'Cancel'}
        </button>
        <button
          type="button"
          class={isHarmful ? 'harmful' : 'primary'}
          disabled={isBusy}
          onClick={act}
        >
          {label}
        </button>
      </footer>
    </dialog>
  );
}

// A modal panel, and the form in it that performs an action.
import {createContext, type ComponentChildren} from 'preact';
import {useContext, useEffect, useLayoutEffect, useRef, useState} from 'preact/hooks';

import {checkAccess, NoGateway, Unavailable} from './gateway';
import {sentence, shellWords} from './words';

const GATEWAY_PORT = 32168;
const BUTTONS: Record<string, string> = {fast: 'Fast', undo: 'Resume'};

const closePanelOf = (element: Element | null) => element?.closest('dialog')?.close();

// The browser keeps the focus inside, closes the panel on Escape, and then restores the focus. Back only removes the panel.
export function Panel({title, onClose, children}: {title: string; onClose(): void; children: ComponentChildren}) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    dialog.current?.showModal();
    return () => void setTimeout(() => document.activeElement === document.body && opener?.focus({preventScroll: true}));
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby="panel" onClose={onClose}>
      <header>
        <h2 id="panel">{title}</h2>
        <button class="button" onClick={() => closePanelOf(dialog.current)}>Close</button>
      </header>
      {children}
    </dialog>
  );
}

/** Reports the failure of an action whose panel has been closed. */
export const LateFailure = createContext<(message: string) => void>(() => {});

function Refusal({reason}: {reason: Error}) {
  const gateway = `${location.protocol}//${location.hostname}:${GATEWAY_PORT}`;
  return (
    <div class="advice" role="note">
      {reason instanceof NoGateway
        ? <p>No gateway answers at this address, so the dashboard cannot make changes. Open the gateway’s address, which is
            usually <a href={gateway}>{gateway}</a>.</p>
        : <p>{sentence(reason.message)}</p>}
    </div>
  );
}

// A pasted address or name often has spaces around it.
function fieldsOf(form: HTMLFormElement): FormData {
  const fields = new FormData();
  for (const [key, value] of new FormData(form)) fields.append(key, typeof value === 'string' ? value.trim() : value);
  return fields;
}

// The gateway's messages name the command's options, and the form has a field of the same name for each.
function withLabels(message: string, form: HTMLFormElement): string {
  return message.replace(/`[^`]*`|(?<![\w-])--([a-z-]+)/g, (whole, option?: string) => {
    const field = option ? form.querySelector(`[name="${option}"]`) : null;
    const label = field?.closest('label')?.firstChild?.textContent?.replace(/[(;,].*/, '').trim() ?? BUTTONS[option ?? ''];
    return label ? `“${label}”` : whole;
  });
}

interface FormProps {
  submit: string;     // The button's text.
  command: string[] | ((fields: FormData) => string[]);  // The equivalent on the command line.
  run(fields: FormData): Promise<string>;
  children: ComponentChildren;
}

export function ActionForm({submit, command, run, children}: FormProps) {
  const [refusal, setRefusal] = useState<Error>();
  const [phase, setPhase] = useState<'editing' | 'running' | 'done'>('editing');
  const [message, setMessage] = useState('');
  const [typed, setTyped] = useState(() => new FormData());
  const form = useRef<HTMLFormElement>(null);
  const readFields = () => void (refusal && form.current && setTyped(fieldsOf(form.current)));
  useEffect(readFields, [refusal]);
  const button = useRef<HTMLButtonElement>(null);
  const reportLate = useContext(LateFailure);
  useEffect(() => void checkAccess().catch(error => error instanceof Unavailable || setRefusal(error)), []);

  const onSubmit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (phase === 'done') return closePanelOf(button.current);
    if (phase === 'running' || refusal) return;
    const dialog = button.current?.closest('dialog');
    const own = event.target as HTMLFormElement;
    setPhase('running');
    try {
      setMessage(withLabels(await run(fieldsOf(own)), own));
      setPhase('done');
      button.current?.focus();
    } catch (error) {
      const failure = withLabels((error as Error).message, own);
      if (!dialog?.open || !dialog.isConnected) return reportLate(failure);
      setMessage(failure);
      setPhase('editing');
    }
  };
  return (
    <form ref={form} class="action" onSubmit={onSubmit} onInput={readFields} onChange={readFields}>
      {refusal && <Refusal reason={refusal} />}
      {phase !== 'done' && children}
      {phase === 'editing' && message && <p class="output bad" role="alert">{message}</p>}
      <p class="output" role="status">{phase === 'done' ? message : phase === 'running' && 'Working…'}</p>
      {refusal
        ? <div class="advice">An operator can run this command:<pre>{shellWords(['hyps', ...typeof command === 'function' ? command(typed) : command])}</pre></div>
        : <button ref={button} class="button primary" aria-disabled={phase === 'running'}>{phase === 'done' ? 'Done' : submit}</button>}
    </form>
  );
}

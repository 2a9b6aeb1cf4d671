import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { getErrorMessage, listRefusals } from '../api/errors.ts';
import { Notice } from './states.tsx';

type Control = HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement;

function findControl(form: HTMLFormElement | null | undefined, name: string): Control | undefined {
  return form?.querySelector<Control>(`[name="${CSS.escape(name)}"]`) ?? undefined;
}

/** A label may enclose its control, whose text is no part of it. */
function findLabel(form: HTMLFormElement | null | undefined, name: string): string | undefined {
  return findControl(form, name)?.labels?.[0]?.firstChild?.textContent ?? undefined;
}

/**
 * Shows why the enclosing form's request has failed, and puts the cursor into the first field that was refused. A control has the
 * `name` of its member of the request, and the message calls it by its label.
 */
export function FormError({ error }: { readonly error: unknown }) {
  const ref = useRef<HTMLSpanElement>(null);
  const [text, setText] = useState('');
  useLayoutEffect(() => {
    const form = ref.current?.closest('form');
    setText(getErrorMessage(error, (name) => findLabel(form, name)));
    const [first] = listRefusals(error);
    if (first) findControl(form, first.name)?.focus();
  }, [error]);
  return (
    <Notice tone="bad">
      <span ref={ref}>{text}</span>
    </Notice>
  );
}

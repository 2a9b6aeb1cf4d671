import type { ComponentChildren, ComponentProps } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useUnsavedText } from './unsaved.ts';

type DialogProps = {
  readonly title: string;
  readonly onSubmit: (form: HTMLFormElement) => void;
  /** Without it, the dialog cannot be dismissed. */
  readonly onClose?: () => void;
  /** It is asked before Escape closes the dialog. */
  readonly mayClose?: () => boolean;
  readonly children: ComponentChildren;
};

/** A modal form. It is open for as long as it is rendered, and then gives the focus back. */
export function Dialog({ title, onSubmit, onClose, mayClose = () => true, children }: DialogProps) {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  const hasText = useRef(false);
  // One stray Escape must not discard an edited value. The browser obeys a second one, and then the person is asked.
  const keepText = (event: Event) => hasText.current && event.preventDefault();
  const closed = () => {
    // The event also follows the removal of this dialog, when another may have taken its place.
    if (!ref.current) return;
    if (onClose && mayClose()) onClose();
    else ref.current.showModal();
  };
  return (
    <dialog ref={ref} aria-labelledby={id} onClose={closed} onCancel={keepText}>
      <form
        onInput={({ target }) => (hasText.current ||= target instanceof HTMLTextAreaElement)}
        onSubmit={(event) => {
          event.preventDefault();
          onSubmit(event.currentTarget);
        }}
      >
        <h2 id={id}>{title}</h2>
        {children}
      </form>
    </dialog>
  );
}

type FieldProps = ComponentProps<'input'> & { readonly label: string; onText?(text: string): void };

/**
 * An input with its label. `onText` gets what was typed, and `name` is the member of the request that a refusal would name.
 * What was typed into a field with a `value` counts as unsaved.
 */
export function Field({ label, onText, ...input }: FieldProps) {
  const [untouched, setUntouched] = useState<FieldProps['value']>();
  useUnsavedText(untouched !== undefined && untouched !== input.value);
  const type = (text: string) => {
    setUntouched(untouched ?? input.value);
    onText?.(text);
  };
  return (
    <label class="field">
      {label}
      <input autocomplete="off" {...input} onInput={(event) => type(event.currentTarget.value)} />
    </label>
  );
}

export const ReasonField = (props: { readonly value: string; readonly onText: (text: string) => void }) => (
  <Field
    label="Reason, for your colleagues"
    name="reason"
    placeholder="optional"
    maxLength={500}
    {...props}
  />
);

type CheckboxProps = {
  readonly text: ComponentChildren;
  readonly isOn: boolean;
  readonly onChange: (isOn: boolean) => void;
};

export function Checkbox({ text, isOn, onChange }: CheckboxProps) {
  return (
    <label>
      <input type="checkbox" checked={isOn} onChange={(event) => onChange(event.currentTarget.checked)} />{' '}
      {text}
    </label>
  );
}

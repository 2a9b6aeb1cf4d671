/** The parts of a dialog that changes a value by compare-and-set. */
import type { TxnResultResource } from '@muster/contract';
import type { ComponentChildren } from 'preact';
import { useId, useMemo, useState } from 'preact/hooks';
import { Notice } from '../ui/states.tsx';
import { useUnsavedText } from '../ui/unsaved.ts';
import { createDraft, isText, type TypedValue, valueOfDraft } from './draft.ts';
import { indentedJson } from './json-text.ts';
import { Differences } from './value.tsx';

type EditorProps = {
  readonly draft: TypedValue;
  /** The value that the draft was made from. */
  readonly original: string;
  readonly onChange: (draft: TypedValue) => void;
  readonly offersHex?: boolean;
};

export function Editor({ draft, original, onChange, offersHex }: EditorProps) {
  const id = useId();
  const isHex = draft.encoding === 'hex';
  const value = useMemo(() => valueOfDraft(draft, original), [draft, original]);
  const indented = useMemo(() => (isHex ? undefined : indentedJson(draft.typed)), [draft]);
  useUnsavedText(value !== original);
  // A text area would lose carriage returns that only the hex has.
  const canConvert =
    typeof value === 'string' &&
    (!isHex || (isText(value) && valueOfDraft(createDraft(value), original) === value));
  return (
    <div class="editor">
      <div class="controls">
        <label for={id}>{isHex ? 'Value in hex' : 'Value'}</label>
        {indented !== undefined && indented !== draft.typed.trimEnd() && (
          <button type="button" class="small" onClick={() => onChange({ ...draft, typed: indented })}>
            Indent
          </button>
        )}
        {(offersHex || isHex) && (
          <button
            type="button"
            class="small"
            disabled={!canConvert}
            onClick={() => onChange(createDraft(value as string, isHex ? 'text' : 'hex'))}
          >
            {isHex ? 'Edit as text' : 'Edit as hex'}
          </button>
        )}
      </div>
      <textarea
        id={id}
        rows={12}
        spellcheck={false}
        autocapitalize="none"
        autocomplete="off"
        value={draft.typed}
        onInput={(event) => onChange({ ...draft, typed: event.currentTarget.value })}
      />
    </div>
  );
}

type Stored = { readonly epoch: string; readonly found: { readonly modRevision: number } | undefined };

/** What a dialog is about to do to a stored value. */
type Intent<State> = {
  /** The label of the dialog's button, such as `Save`. */
  readonly verb: string;
  /** Returns the value in a state, or `undefined` if there is none or the person may not read it. */
  readonly getText: (state: State) => string | undefined;
  /** Words the change since `seen`, such as `Somebody else has deleted this key`. */
  readonly whoDid: (seen: State) => string;
  /** Whether the store has what the dialog writes. That is no conflict: its own write shows before the response comes. */
  readonly isDone: boolean;
};

/** Returns the state that a dialog's request must compare with, and a notice if the store has moved on from it. */
export function useSeen<State extends Stored>(
  now: State,
  { verb, getText, whoDid, isDone }: Intent<State>,
): readonly [seen: State, conflict: ComponentChildren] {
  const [seen, setSeen] = useState(now);
  // A configuration that was created and deleted again has the same revision, 0, but may have gained versions.
  if (seen.epoch === now.epoch && seen.found?.modRevision === now.found?.modRevision) return [now, undefined];
  if (isDone) {
    setSeen(now);
    return [now, undefined];
  }
  const cause = seen.epoch === now.epoch ? whoDid(seen) : 'The store was wiped or restored';
  // A submit button would be the form's first, which Enter presses.
  const accept = (form: HTMLFormElement | null) => {
    // The dialog's request must compare with the other writer's revision before the dialog is submitted.
    setSeen(now);
    setTimeout(() => form?.requestSubmit());
  };
  const [before, after] = [getText(seen), getText(now)];
  const isShown = (before ?? after) !== undefined;
  const conflict = (
    <Notice tone="warn">
      <div class="conflict">
        <p>
          <strong>{cause} in the meantime.</strong>{' '}
          {isShown ? 'This is that change, which yours would replace:' : 'Your change would replace that.'}
        </p>
        {isShown && <Differences before={before ?? ''} after={after ?? ''} />}
        <button type="button" class="accept" onClick={(event) => accept(event.currentTarget.form)}>
          {verb} anyway
        </button>
      </div>
    </Notice>
  );
  return [seen, conflict];
}

/** Throws if the comparison of a transaction has failed, which HTTP reports as a success. */
export function requireSucceeded(body: unknown): void {
  const { succeeded } = body as TxnResultResource;
  if (!succeeded) throw new Error('Conflict: nothing was written, because the key has changed meanwhile.');
}

import { type Config, type CopiedVersion as ConfigVersion, planRestore } from '@muster/contract';
import { useState } from 'preact/hooks';
import { label } from '../../api/raw-names.ts';
import { userName } from '../../api/session.ts';
import type { Read } from '../../store/reads.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Field } from '../../ui/dialog.tsx';
import { createDraft, valueOfDraft } from '../../values/draft.ts';
import { Editor, requireSucceeded, useSeen } from '../../values/editor.tsx';
import { jsonMistake } from '../../values/json-text.ts';
import { Differences } from '../../values/value.tsx';
import { writeRequest } from './configs.ts';

const STORED_AUTHOR = 'muster-author';

type Props = {
  /** It follows the store while the dialog is open. */
  readonly now: Read<Config>;
  readonly onClose: () => void;
};

/** What both dialogs have: the state that the person has seen, the author and the note, and the fields for them. */
function useChange(now: Read<Config>, verb: string) {
  const [author, setAuthor] = useState(localStorage.getItem(STORED_AUTHOR) ?? '');
  const [note, setNote] = useState('');
  const newest = now.found.versions.at(-1);
  const done =
    now.found.text === undefined ? 'deleted this configuration' : `written version ${newest?.number}`;
  const who = (now.found.text !== undefined && newest?.by) || 'Somebody else';
  const whoDid = () => `${label(who)} has ${done}`;
  const [seen, conflict] = useSeen(now, verb, ({ found }) => found.text, whoDid);
  const fields = (
    <>
      {conflict}
      <div class="fields">
        <Field label="Note" placeholder="The reason for the change" value={note} onText={setNote} />
        {!userName.value && (
          <Field
            label="Author"
            placeholder="console"
            value={author}
            onText={setAuthor}
            onChange={(event) => localStorage.setItem(STORED_AUTHOR, event.currentTarget.value)}
          />
        )}
      </div>
    </>
  );
  return { seen, by: userName.value ?? (author.trim() || 'console'), note: note.trim(), fields };
}

export function EditConfig({ now, onClose }: Props) {
  const { seen, by, note, fields } = useChange(now, 'Save');
  const [original] = useState(now.found.text ?? '{}');
  const [draft, setDraft] = useState(() => createDraft(original));
  const request = () => {
    const text = valueOfDraft(draft, original);
    if (text instanceof Error) return text;
    const mistake = jsonMistake(text);
    return mistake ? new Error(`This is not JSON. ${mistake}.`) : writeRequest(seen, { text, by, note });
  };
  return (
    <ActionDialog
      title={`${seen.found.text === undefined ? 'Create' : 'Edit'} ${label(now.found.name)}`}
      verb="Save"
      request={request}
      onDone={requireSucceeded}
      onClose={onClose}
    >
      <Editor draft={draft} original={original} onChange={setDraft} />
      {fields}
    </ActionDialog>
  );
}

export function RollBack({ now, version, onClose }: Props & { readonly version: ConfigVersion }) {
  const { seen, by, note, fields } = useChange(now, 'Roll back');
  return (
    <ActionDialog
      title={`Roll ${label(now.found.name)} back to version ${version.number}`}
      verb="Roll back"
      request={() => writeRequest(seen, planRestore(version, by, note))}
      onDone={requireSucceeded}
      onClose={onClose}
    >
      <p>This writes a new version with these changes, which running programs get at once.</p>
      <Differences before={seen.found.text ?? ''} after={version.text} />
      {fields}
    </ActionDialog>
  );
}

/** The dialogs that change a layer. Each stays open until the readers have checked the value, so that a refusal loses no text. */
import { CONFIG_FORMATS, type ConfigFormat, type ConfigRollout, type ConfigSummary } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { useState } from 'preact/hooks';
import { getErrorMessage } from '../../api/errors.ts';
import { label } from '../../api/raw-names.ts';
import { useLoaded } from '../../api/resource.ts';
import { json, userName } from '../../api/session.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Field } from '../../ui/dialog.tsx';
import { Notice } from '../../ui/states.tsx';
import { createDraft, valueOfDraft } from '../../values/draft.ts';
import { Editor, useSeen } from '../../values/editor.tsx';
import { Comparison } from './history.tsx';
import { getText, isSameLayer, type Layer, nameLayer, type SourceState } from './layer.ts';

const STORED_AUTHOR = 'muster-author';

type Props = { readonly layer: Layer; readonly onClose: () => void };

/** `now` follows the store while the dialog is open. */
type WriteProps = Props & { readonly now: SourceState };

/** Returns the note and the author of a change, and the fields that ask for them. */
function useNote() {
  const [author, setAuthor] = useState(localStorage.getItem(STORED_AUTHOR) ?? '');
  const [note, setNote] = useState('');
  const fields = (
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
  );
  const by = userName.value ? undefined : author.trim() || 'console';
  return [{ by, note: note.trim() || undefined }, fields] as const;
}

/** Returns the condition under which a write replaces only what the person has seen, and a notice if somebody else was faster. */
function useCondition(now: SourceState, verb: string) {
  const source = typeof now === 'object' ? now : undefined;
  const state = { epoch: '', found: source && { ...source, modRevision: source.version } };
  const whoDid = () =>
    `Somebody else has ${source ? `written version ${source.version}` : 'deleted this layer'}`;
  const [{ found }, conflict] = useSeen(state, verb, (seen) => seen.found?.text, whoDid);

  if (now === 'hidden') return [{}, undefined] as const;
  return [found ? { ifMatch: found.etag } : ({ ifNoneMatch: '*' } as const), conflict] as const;
}

function Checkbox(props: {
  readonly text: string;
  readonly isOn: boolean;
  readonly onChange: (isOn: boolean) => void;
}) {
  return (
    <label>
      <input
        type="checkbox"
        checked={props.isOn}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />{' '}
      {props.text}
    </label>
  );
}

export function EditLayer({
  layer,
  now,
  known,
  onClose,
}: WriteProps & { readonly known: ConfigSummary | null | undefined }) {
  const [original] = useState(getText(now) ?? '');
  const [draft, setDraft] = useState(() => createDraft(original));
  const [chosenFormat, setFormat] = useState(typeof now === 'object' ? now.format : undefined);
  const [secret, setSecret] = useState(false);
  const [skipsTrial, setSkipsTrial] = useState(false);
  const [said, noteFields] = useNote();
  const [condition, conflict] = useCondition(now, 'Save');

  const layers = known?.layers ?? [];
  const format =
    chosenFormat ?? (layers.find((other) => isSameLayer(other, layer)) ?? layers[0])?.format ?? 'yaml';
  const request = () => {
    const text = valueOfDraft(draft, original);
    if (text instanceof Error) return text;
    if (text.trim() === '') return new Error('The text is empty.');
    const options = { ...said, ...condition, now: skipsTrial || undefined };
    return configs.set(layer, { text, format, secret: secret || undefined }, options);
  };
  return (
    <ActionDialog
      title={`${now === 'missing' ? 'Create' : 'Edit'} ${label(nameLayer(layer))}`}
      verb="Save"
      request={request}
      onClose={onClose}
    >
      {now === 'hidden' && (
        <Notice tone="warn">You may not read the present text. Yours replaces all of it.</Notice>
      )}
      <label class="field">
        Format
        <select value={format} onChange={(event) => setFormat(event.currentTarget.value as ConfigFormat)}>
          {Object.keys(CONFIG_FORMATS).map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <Editor draft={draft} original={original} onChange={setDraft} />
      {conflict}
      {noteFields}
      {!known?.secret && <Checkbox text="Make it a secret" isOn={secret} onChange={setSecret} />}
      <Checkbox text="Skip the trial, as for a kill switch" isOn={skipsTrial} onChange={setSkipsTrial} />
    </ActionDialog>
  );
}

export function DeleteLayer({ layer, now, onClose }: WriteProps) {
  const [said, noteFields] = useNote();
  const [condition, conflict] = useCondition(now, 'Delete');
  return (
    <ActionDialog
      title={`Delete ${label(nameLayer(layer))}`}
      verb="Delete"
      isDangerous
      request={configs.delete(layer, { ...said, ...condition })}
      onClose={onClose}
    >
      <p>Readers check the value that is left without this layer, as for any change. Its versions stay.</p>
      {conflict}
      {noteFields}
    </ActionDialog>
  );
}

/** Without `version` the server says where a rollback leads, and the request then names what the person has seen. */
export function RollBack({ layer, version, onClose }: Props & { readonly version?: number }) {
  const [said, noteFields] = useNote();
  const plan = useLoaded((signal) => json(configs.rollback(layer, { version, dryRun: true }), signal), []);
  const planned: ConfigRollout['layers'][number] | undefined = plan.data?.layers[0];
  const target = version ?? planned?.restores;

  const request =
    target === undefined
      ? new Error('There is no version to go back to.')
      : configs.rollback(layer, { ...said, version: target });
  return (
    <ActionDialog
      title={`Roll ${label(nameLayer(layer))} back${target === undefined ? '' : ` to version ${target}`}`}
      verb="Roll back"
      request={request}
      onClose={onClose}
    >
      {plan.error !== undefined && <Notice tone="bad">{getErrorMessage(plan.error)}</Notice>}
      <p>This makes a new version with these changes. Readers check it, and then all take it at once.</p>
      {planned && target !== undefined && <Comparison layer={layer} from={planned.before ?? 0} to={target} />}
      {noteFields}
    </ActionDialog>
  );
}

/** The dialogs that change a layer. Each stays open until the readers have checked the value, so that a refusal loses no text. */
import { rawBytes } from '@muster/base';
import { CONFIG_FORMATS, type ConfigFormat, type ConfigRollout, type ConfigSummary } from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { useState } from 'preact/hooks';
import { getErrorMessage } from '../../api/errors.ts';
import { label } from '../../api/raw-names.ts';
import { useLoaded } from '../../api/resource.ts';
import { json, userName } from '../../api/session.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Checkbox, Field } from '../../ui/dialog.tsx';
import { Notice } from '../../ui/states.tsx';
import { createDraft, valueOfDraft } from '../../values/draft.ts';
import { Editor, useSeen } from '../../values/editor.tsx';
import { nameWriter, rememberOwnWrite } from '../../values/own-write.ts';
import { Comparison } from './history.tsx';
import { getText, isSameLayer, type Layer, loadSource, nameLayer, type SourceState } from './layer.ts';

const STORED_AUTHOR = 'muster-author';

/** `now` follows the store while the dialog is open. */
type WriteProps = { readonly layer: Layer; readonly now: SourceState; readonly onClose: () => void };

/** Returns the options that every dialog sends with its change, and the fields that ask for its note and its author. */
function useNote() {
  const [author, setAuthor] = useState(localStorage.getItem(STORED_AUTHOR) ?? '');
  const [note, setNote] = useState('');
  const fields = (
    <div class="fields">
      <Field label="Note" name="note" placeholder="The reason for the change" value={note} onText={setNote} />
      {!userName.value && (
        <Field
          label="Author"
          name="by"
          placeholder="console"
          value={author}
          onText={setAuthor}
          onChange={(event) => localStorage.setItem(STORED_AUTHOR, event.currentTarget.value)}
        />
      )}
    </div>
  );
  const by = userName.value ? undefined : author.trim() || 'console';
  return [{ by, note: note.trim() || undefined, wait: 'offer' }, fields] as const;
}

/** Returns how a change is to be tried, or the mistake in that, and the fields that ask for it. */
function useTrial() {
  const [skipsTrial, setSkipsTrial] = useState(false);
  const [minCalls, setMinCalls] = useState('');
  const fields = (
    <>
      <Checkbox text="Skip the trial, as for a kill switch" isOn={skipsTrial} onChange={setSkipsTrial} />
      {!skipsTrial && (
        <Field
          label="Calls that the trial must see"
          name="minCalls"
          inputMode="numeric"
          placeholder="No minimum"
          value={minCalls}
          onText={setMinCalls}
        />
      )}
    </>
  );
  return [readTrial(skipsTrial, minCalls.trim()), fields] as const;
}

function readTrial(skipsTrial: boolean, minCalls: string): { now?: true; minCalls?: number } | Error {
  if (skipsTrial) return { now: true };
  if (minCalls === '') return {};
  return /^\d+$/.test(minCalls)
    ? { minCalls: Number(minCalls) }
    : new Error('The calls must be a whole number.');
}

/**
 * Returns the condition under which a write replaces only what the person has seen, and a notice if somebody else was faster.
 * `isDone` says that the layer is as the dialog would leave it.
 */
function useCondition({ layer, now }: WriteProps, verb: string, isDone: boolean) {
  const source = typeof now === 'object' ? now : undefined;
  const state = { epoch: '', found: source && { ...source, modRevision: source.version } };
  const whoDid = () =>
    source
      ? `${nameWriter(nameLayer(layer), source.version)} written version ${source.version}`
      : 'This layer was deleted';
  const [{ found }, conflict] = useSeen(state, { verb, whoDid, isDone, getText: (seen) => seen.found?.text });

  if (now === 'hidden') return [{}, undefined] as const;
  return [found ? { ifMatch: found.etag } : ({ ifNoneMatch: '*' } as const), conflict] as const;
}

/** A version with a trial becomes the layer's text long after its dialog has closed. */
function rememberVersion(layer: Layer, body: unknown): void {
  const [written] = (body as ConfigRollout).layers;
  if (written) rememberOwnWrite(nameLayer(layer), written.version);
}

export function EditLayer(props: WriteProps & { readonly known: ConfigSummary | null | undefined }) {
  const { layer, now, known, onClose } = props;
  const [original] = useState(getText(now) ?? '');
  const [draft, setDraft] = useState(() => createDraft(original));
  const [chosenFormat, setFormat] = useState(typeof now === 'object' ? now.format : undefined);
  const [secret, setSecret] = useState(false);
  const [trial, trialFields] = useTrial();
  const [said, noteFields] = useNote();
  const text = valueOfDraft(draft, original);
  const [condition, conflict] = useCondition(props, 'Save', getText(now) === text);

  const layers = known?.layers ?? [];
  const own = layers.find((other) => isSameLayer(other, layer));
  const format = chosenFormat ?? (own ?? layers[0])?.format ?? 'yaml';
  // A text that the person may not read has no ETag, but it has a version.
  const [openedVersion] = useState(own?.version);
  const ifVersion = now === 'hidden' ? openedVersion : undefined;
  const request = () => {
    if (text instanceof Error) return text;
    if (text.trim() === '') return new Error('The text is empty.');
    if (trial instanceof Error) return trial;
    const options = { ...said, ...condition, ...trial, ifVersion };
    return configs.set(
      layer,
      { text: format === 'binary' ? rawBytes(text) : text, format, secret: secret || undefined },
      options,
    );
  };
  return (
    <ActionDialog
      title={`${now === 'missing' ? 'Create' : 'Edit'} ${label(nameLayer(layer))}`}
      verb="Save"
      request={request}
      onDone={(body) => rememberVersion(layer, body)}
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
      {trialFields}
    </ActionDialog>
  );
}

/** Keeps what others write into other fields meanwhile, so it needs no condition. */
export function PatchLayer({ layer, onClose }: Omit<WriteProps, 'now'>) {
  const [path, setPath] = useState('');
  const [value, setValue] = useState('');
  const [isRemoval, setIsRemoval] = useState(false);
  const [trial, trialFields] = useTrial();
  const [said, noteFields] = useNote();

  const request = () => {
    if (path.trim() === '') return new Error('The field is missing.');
    if (!isRemoval && value.trim() === '')
      return new Error('The value is missing. Write "" for an empty text.');
    if (trial instanceof Error) return trial;
    return configs.patch(layer, [{ path: path.trim(), ...(!isRemoval && { value }) }], { ...said, ...trial });
  };
  return (
    <ActionDialog
      title={`Patch ${label(nameLayer(layer))}`}
      verb="Patch"
      request={request}
      onDone={(body) => rememberVersion(layer, body)}
      onClose={onClose}
    >
      <p>This changes one field, and keeps the rest of the text.</p>
      <div class="fields">
        <Field label="Field" name="path" placeholder="limits.rate" value={path} onText={setPath} />
        {!isRemoval && (
          <Field label="Value" name="value" placeholder="As in the text" value={value} onText={setValue} />
        )}
      </div>
      <Checkbox text="Remove it from this layer" isOn={isRemoval} onChange={setIsRemoval} />
      {noteFields}
      {trialFields}
    </ActionDialog>
  );
}

export function DeleteLayer(props: WriteProps) {
  const { layer, now, onClose } = props;
  const [said, noteFields] = useNote();
  const [trial, trialFields] = useTrial();
  const [condition, conflict] = useCondition(props, 'Delete', now === 'missing');
  const [purge, setPurge] = useState(false);
  const options = { ...said, ...condition, purge: purge || undefined };
  return (
    <ActionDialog
      title={`Delete ${label(nameLayer(layer))}`}
      verb="Delete"
      isDangerous
      request={trial instanceof Error ? trial : configs.delete(layer, { ...options, ...trial })}
      onClose={onClose}
    >
      <p>
        Readers check the value that is left without this layer, as for any change. Its latest versions stay,
        unless you purge them or the store is full.
      </p>
      {conflict}
      {noteFields}
      <Checkbox text="Purge its history, which cannot be rolled back" isOn={purge} onChange={setPurge} />
      {trialFields}
    </ActionDialog>
  );
}

/** Without `version` the server says where a rollback leads, and the request then names what the person has seen. */
export function RollBack(props: WriteProps & { readonly version?: number }) {
  const { layer, now, version, onClose } = props;
  const [said, noteFields] = useNote();
  // With `force`, the readers are not asked before the person has decided.
  const plan = useLoaded(
    (signal) => json(configs.rollback(layer, { version, dryRun: true, force: true, wait: 0 }), signal),
    [],
  );
  const planned: ConfigRollout['layers'][number] | undefined = plan.data?.layers[0];
  const target = version ?? planned?.restores;
  const loadTarget = async (signal: AbortSignal) =>
    target && getText(await loadSource(layer, signal, target));
  const targetText = useLoaded(loadTarget, [target]).data;
  const isDone = targetText !== undefined && getText(now) === targetText;
  const [condition, conflict] = useCondition(props, 'Roll back', isDone);
  // No condition holds during a change, and the person is told that this one ends.
  const endsChange = Boolean(plan.data?.replaces?.length);
  const ifMatch = !endsChange && 'ifMatch' in condition ? condition.ifMatch : undefined;
  const undoesCreation = target === undefined && planned?.deleted === true;
  const ifVersion = undoesCreation ? planned.before : undefined;

  const request =
    target === undefined && !undoesCreation
      ? new Error('There is no version to go back to.')
      : configs.rollback(layer, { ...said, version: target, ifMatch, ifVersion });
  return (
    <ActionDialog
      title={`Roll ${label(nameLayer(layer))} back${target === undefined ? '' : ` to version ${target}`}`}
      verb="Roll back"
      request={request}
      onDone={(body) => rememberVersion(layer, body)}
      onClose={onClose}
    >
      {plan.error !== undefined && <Notice tone="bad">{getErrorMessage(plan.error)}</Notice>}
      <p>This makes a new version with these changes. Readers check it, and then all take it at once.</p>
      {undoesCreation && (
        <Notice tone="warn">The last change has created this layer, so this deletes it.</Notice>
      )}
      {planned && target !== undefined && <Comparison layer={layer} from={planned.before ?? 0} to={target} />}
      {endsChange && <Notice tone="warn">This also ends the change that is under way.</Notice>}
      {conflict}
      {noteFields}
    </ActionDialog>
  );
}

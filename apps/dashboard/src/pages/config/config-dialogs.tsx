/** The dialogs that change a layer. Each stays open until the readers have checked the value, so that a refusal loses no text. */
import { rawBytes } from '@muster/base';
import {
  CONFIG_FORMATS,
  type ConfigFormat,
  type ConfigRollout,
  type ConfigSummary,
  type LayerId,
} from '@muster/contract';
import { configs } from '@muster/sdk/admin';
import { useState } from 'preact/hooks';
import { getErrorMessage } from '../../api/errors.ts';
import { label } from '../../api/raw-names.ts';
import { hasSettled, type Resource, useLoaded } from '../../api/resource.ts';
import { json, userName } from '../../api/session.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Checkbox, Field } from '../../ui/dialog.tsx';
import { Notice } from '../../ui/states.tsx';
import { createDraft, valueOfDraft } from '../../values/draft.ts';
import { Editor } from '../../values/editor.tsx';
import { rememberOwnWrite } from '../../values/own-write.ts';
import { ChangeUnderWay, type LiveLayer, useCondition, useReplacement } from './conditions.tsx';
import { Comparison } from './history.tsx';
import { findChangedLayer, getText, isOpen, isSameLayer, loadSource, nameLayer } from './layer.ts';

const STORED_AUTHOR = 'muster-author';

export type WriteProps = LiveLayer & { readonly onClose: () => void };

/** Returns the options that every dialog sends with its change, the fields that ask for its note and its author, and the first alone. */
function useNote() {
  const [author, setAuthor] = useState(localStorage.getItem(STORED_AUTHOR) ?? '');
  const [note, setNote] = useState('');
  const noteField = (
    <Field label="Note" name="note" placeholder="The reason for the change" value={note} onText={setNote} />
  );
  const fields = (
    <div class="fields">
      {noteField}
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
  return [{ by, note: note.trim() || undefined, wait: 'offer' }, fields, noteField] as const;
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

/** A version with a trial becomes the layer's text long after its dialog has closed. */
function rememberVersion(layer: LayerId, body: unknown): void {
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
  const { condition, conflict, caveat } = useCondition(props, 'Save', getText(now) === text);

  const layers = known?.layers ?? [];
  const own = layers.find((other) => isSameLayer(other, layer));
  const format = chosenFormat ?? (own ?? layers[0])?.format ?? 'yaml';
  const request = () => {
    if (text instanceof Error) return text;
    if (text.trim() === '') return new Error('The text is empty.');
    if (trial instanceof Error) return trial;
    if (condition instanceof Error) return condition;
    const options = { ...said, ...condition, ...trial };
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
      caveat={caveat}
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

/** Keeps what others write into other fields meanwhile, so it is no conflict if they do. */
export function PatchLayer(props: WriteProps) {
  const { layer, version, onClose } = props;
  const [replacement, caveat] = useReplacement(props);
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
    if (replacement instanceof Error) return replacement;
    if (replacement && !trial.now)
      return new Error('A patch ends another change only if it skips its own trial.');

    // The server would let a kill switch replace a change that this page has not shown yet.
    const condition = replacement ?? (trial.now && { ifVersion: version });
    const fields = [{ path: path.trim(), ...(!isRemoval && { value }) }];
    return configs.patch(layer, fields, { ...said, ...trial, ...condition });
  };
  return (
    <ActionDialog
      title={`Patch ${label(nameLayer(layer))}`}
      verb="Patch"
      caveat={caveat}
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
  const { layer, now, isSecret, onClose } = props;
  const [said, noteFields] = useNote();
  const [trial, trialFields] = useTrial();
  const { condition, conflict, caveat } = useCondition(props, 'Delete', now === 'missing');
  const [purge, setPurge] = useState(false);
  const request = () => {
    if (trial instanceof Error) return trial;
    if (condition instanceof Error) return condition;
    return configs.delete(layer, { ...said, ...condition, ...trial, purge: purge || undefined });
  };
  return (
    <ActionDialog
      title={`Delete ${label(nameLayer(layer))}`}
      verb="Delete"
      isDangerous
      request={request}
      caveat={caveat}
      onClose={onClose}
    >
      <p>
        Readers check the value that is left without this layer, as for any change.{' '}
        {isSecret
          ? 'All versions of a secret are destroyed, so this cannot be rolled back.'
          : 'Its latest versions stay, unless you purge them or the store is full.'}
      </p>
      {conflict}
      {noteFields}
      {!isSecret && (
        <Checkbox text="Purge its history, which cannot be rolled back" isOn={purge} onChange={setPurge} />
      )}
      {trialFields}
    </ActionDialog>
  );
}

/** The note is typed once, even if the change is promoted meanwhile and so needs the other dialog. */
type RollBackProps = WriteProps & { readonly note: ReturnType<typeof useNote> };

/** Undoes the latest change as the dialog finds it: by ending it while it is under way, and else with a new version. */
export function RollBack(props: WriteProps & { readonly target?: number }) {
  const { change, target } = props;
  const note = useNote();
  const [opened] = useState(target === undefined && change && isOpen(change) ? change : undefined);
  const isLatest = opened !== undefined && change?.id === opened.id;

  if (!opened) return <Restore {...props} note={note} />;
  if (isLatest && change.state === 'promoted')
    return <Restore {...afterPromotion(props, change)} note={note} />;
  return (
    <Stop {...props} change={isLatest ? change : opened} isOver={!isLatest || !isOpen(change)} note={note} />
  );
}

/** The page learns of a promotion before it has read the new text, which must not pass for a colleague's further change. */
function afterPromotion(props: WriteProps, change: ConfigRollout): WriteProps {
  const { version = 0, before = 0, deleted } = findChangedLayer(change, props.layer) ?? {};
  return props.version === before ? { ...props, now: 'hidden', version: deleted ? 0 : version } : props;
}

function Stop(props: RollBackProps & { readonly change: ConfigRollout; readonly isOver: boolean }) {
  const { layer, change, isOver, onClose } = props;
  // The end of a change has a reason, but no other author than the login.
  const [said, , noteField] = props.note;
  const request = isOver
    ? new Error('That change has ended meanwhile. Cancel, and look at it again.')
    : configs.endRollout(layer, 'rolled-back', change.id, { wait: 0, reason: said.note });
  return (
    <ActionDialog
      title={`Roll ${label(nameLayer(layer))} back`}
      verb="Roll back"
      request={request}
      caveat={isOver && <Notice tone="warn">That change is no longer under way.</Notice>}
      onClose={onClose}
    >
      <p>This ends the change that is under way. The readers that try it go back to the promoted value.</p>
      {!isOver && <ChangeUnderWay layer={layer} change={change} />}
      {noteField}
    </ActionDialog>
  );
}

/** Without `target` the server says where a rollback leads, and the request then names what the person has seen. */
function Restore(props: RollBackProps & { readonly target?: number }) {
  const { layer, now, onClose } = props;
  const [said, noteFields] = props.note;
  // With `force`, the readers are not asked before the person has decided.
  const dryRun = configs.rollback(layer, { version: props.target, dryRun: true, force: true, wait: 0 });
  const plan = useLoaded((signal) => json(dryRun, signal), []);
  const planned: ConfigRollout['layers'][number] | undefined = plan.data?.layers[0];
  const target = props.target ?? planned?.restores;
  const loadTarget = async (signal: AbortSignal) =>
    target && getText(await loadSource(layer, signal, target));
  const targetText = useLoaded(loadTarget, [target]).data;
  const isDone = targetText !== undefined && getText(now) === targetText;
  const { condition, conflict, caveat } = useCondition(props, 'Roll back', isDone);
  const undoesCreation = target === undefined && planned?.deleted === true;

  const request = () => {
    if (undoesCreation) return configs.rollback(layer, { ...said, ifVersion: planned.before });
    if (target === undefined) return new Error(explainNoTarget(plan));
    if (condition instanceof Error) return condition;
    return configs.rollback(layer, { ...said, ...condition, version: target });
  };
  return (
    <ActionDialog
      title={`Roll ${label(nameLayer(layer))} back${target === undefined ? '' : ` to version ${target}`}`}
      verb="Roll back"
      request={request}
      caveat={caveat}
      onDone={(body) => rememberVersion(layer, body)}
      onClose={onClose}
    >
      {plan.error !== undefined && <Notice tone="bad">{getErrorMessage(plan.error)}</Notice>}
      <p>This makes a new version with these changes. Readers check it, and then all take it at once.</p>
      {undoesCreation && (
        <Notice tone="warn">The last change has created this layer, so this deletes it.</Notice>
      )}
      {planned && target !== undefined && <Comparison layer={layer} from={planned.before ?? 0} to={target} />}
      {conflict}
      {noteFields}
    </ActionDialog>
  );
}

function explainNoTarget(plan: Resource<ConfigRollout>): string {
  if (plan.data?.replaces?.length) return 'A change has begun meanwhile. Cancel, and look at it again.';
  return hasSettled(plan) ? 'There is no version to go back to.' : 'The preview is still loading.';
}

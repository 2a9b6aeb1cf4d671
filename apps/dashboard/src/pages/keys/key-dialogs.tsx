/** Every write of a key is conditional, so that none undoes what somebody else has written unseen. */
import { type LeaseResource, parseSeconds } from '@muster/contract';
import type { ApiRequest } from '@muster/sdk/admin';
import { useRef, useState } from 'preact/hooks';
import { getErrorCode } from '../../api/errors.ts';
import { type KeyEntry, label, rawMember, rawParam } from '../../api/raw-names.ts';
import { useLoaded } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { keyHref } from '../../store/links.ts';
import type { Read } from '../../store/reads.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Field } from '../../ui/dialog.tsx';
import { createDraft, valueOfDraft } from '../../values/draft.ts';
import { Editor, requireSucceeded, useSeen } from '../../values/editor.tsx';
import { nameWriter, rememberOwnWrite } from '../../values/own-write.ts';
import { describeOwnArea, findOwnArea } from './own-keys.tsx';

type State = Read<KeyEntry | undefined>;
type Props = {
  readonly name: string;
  /** It follows the store while the dialog is open. */
  readonly now: State;
  readonly onClose: () => void;
};

/** `wanted` is the value that the dialog writes, or `undefined` if it deletes the key. */
function useSeenKey(name: string, now: State, verb: string, wanted: string | Error | undefined) {
  const whoDid = ({ found }: State) => {
    if (now.found)
      return `${nameWriter(name, now.found.modRevision)} ${found ? 'changed' : 'created'} this key`;
    return found?.leaseId ? 'This key has expired or was deleted' : 'Somebody else has deleted this key';
  };
  return useSeen(now, {
    verb,
    whoDid,
    getText: ({ found }) => found?.value,
    isDone: now.found?.value === wanted,
  });
}

/** A transaction, because only that can keep a lease which also has keys that the user may not write. */
function ifUnchanged(name: string, { found, epoch }: State, operation: object): ApiRequest {
  const unchanged = { ...rawMember('key', name), modRevision: found?.modRevision ?? 0 };
  const body = { if: [unchanged], then: [operation] };
  return { method: 'POST', path: '/v1/txn', headers: { 'x-store-epoch': epoch }, body };
}

/** Creates a key unless it exists. With an empty `ttl` it gets no lease. */
function createKey(name: string, value: string, ttl: string): ApiRequest | Error {
  if (ttl !== '' && !parseSeconds(ttl))
    return new Error('Give the time in whole seconds or more, such as 30s, 10m or 2h.');
  return {
    method: 'PUT',
    path: '/v1/entry',
    query: { ...rawParam('key', name), ttl: ttl || undefined },
    headers: { 'if-none-match': '*' },
    body: rawMember('value', value),
  };
}

function TtlField(props: {
  readonly placeholder: string;
  readonly value: string;
  onText(text: string): void;
}) {
  return (
    <Field
      label="Expires after"
      name="ttl"
      autocapitalize="none"
      {...props}
      onText={(text) => props.onText(text.trim())}
    />
  );
}

/** Returns the time to live for a key whose lease is gone, and the field that asks for it. It begins as that of the lease, if that could still be read. */
function useNewTtl(leaseId: string | undefined) {
  const load = async (signal: AbortSignal) =>
    leaseId
      ? json<LeaseResource>({ path: `/v1/leases/${leaseId}` }, signal).catch(() => undefined)
      : undefined;
  const granted = useLoaded(load, [], [leaseId]).data?.grantedTtl;
  const [typed, setTyped] = useState<string>();
  const text = typed ?? (granted ? `${granted}s` : '');
  const field = (
    <>
      <p>The key had a lease, and gets a new one. Nobody renews that.</p>
      <TtlField placeholder="A time such as 10m, or never" value={text} onText={setTyped} />
    </>
  );
  if (text === '')
    return [new Error('Say when the key expires, such as 10m, or type never.'), field] as const;
  return [text.toLowerCase() === 'never' ? '' : text, field] as const;
}

/** `from` is the entry that is edited or restored. */
export function EditKey({ name, now, from, onClose }: Props & { readonly from: KeyEntry | undefined }) {
  const first = from?.value ?? '';
  const [draft, setDraft] = useState(() => createDraft(first));
  const value = valueOfDraft(draft, first);
  const [seen, conflict] = useSeenKey(name, now, 'Save', value);

  const leaseId = useRef(from?.leaseId);
  if (now.found) leaseId.current = now.found.leaseId;
  const [ttl, ttlField] = useNewTtl(leaseId.current);
  const hasLostLease = !now.found && leaseId.current !== undefined;
  const needsNewLease = hasLostLease && !seen.found;
  const lease = seen.found?.leaseId !== undefined && { keepLease: true };

  const request = () => {
    if (value instanceof Error) return value;
    if (needsNewLease) return ttl instanceof Error ? ttl : createKey(name, value, ttl);
    return ifUnchanged(name, seen, {
      put: { ...rawMember('key', name), ...rawMember('value', value), ...lease },
    });
  };
  const onDone = (body: unknown) => {
    if (!needsNewLease) requireSucceeded(body);
    rememberOwnWrite(name, (body as { readonly revision: number }).revision);
  };
  return (
    <ActionDialog
      title={`${seen.found ? 'Edit' : 'Create'} ${label(name)}`}
      verb="Save"
      request={request}
      onDone={onDone}
      onClose={onClose}
    >
      <Editor draft={draft} original={first} onChange={setDraft} offersHex />
      {hasLostLease && ttlField}
      {conflict || (
        <p class="muted">
          It is saved only if nobody else has written the key in the meantime.
          {lease && ' The key keeps its lease.'}
        </p>
      )}
    </ActionDialog>
  );
}

export function DeleteKey({ name, now, onClose }: Props) {
  const [seen, conflict] = useSeenKey(name, now, 'Delete', undefined);
  return (
    <ActionDialog
      title={`Delete ${label(name)}`}
      verb="Delete"
      isDangerous
      request={ifUnchanged(name, seen, { delete: rawMember('key', name) })}
      onDone={requireSucceeded}
      onClose={onClose}
    >
      <p>Its value can be restored from the history until the store is compacted.</p>
      {conflict}
    </ActionDialog>
  );
}

export function NewKey({ prefix, onClose }: { readonly prefix: string; readonly onClose: () => void }) {
  const [key, setKey] = useState(prefix);
  const [ttl, setTtl] = useState('');
  const [draft, setDraft] = useState(createDraft(''));
  const [taken, setTaken] = useState<string>();
  const request = (): ApiRequest | Error => {
    const value = valueOfDraft(draft, '');
    if (key === '') return new Error('The key needs a name.');
    const area = findOwnArea(key);
    if (area) return new Error(describeOwnArea(area));
    return value instanceof Error ? value : createKey(key, value, ttl);
  };
  return (
    <ActionDialog
      title="New key"
      verb="Create"
      request={request()}
      onDone={() => location.assign(keyHref(key))}
      onFailed={(error) => setTaken(getErrorCode(error) === 'PRECONDITION_FAILED' ? key : undefined)}
      onClose={onClose}
    >
      <Field
        label="Key"
        name="key"
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        value={key}
        onText={setKey}
      />
      <Editor draft={draft} original="" onChange={setDraft} offersHex />
      <TtlField placeholder="Never, or a time such as 10m" value={ttl} onText={setTtl} />
      {taken === key && (
        <p>
          The key <a href={keyHref(key)}>{label(key)}</a> exists already. Edit it, or choose another name.
        </p>
      )}
    </ActionDialog>
  );
}

/** Every write of a key is conditional, so that none undoes what somebody else has written unseen. */
import { parseSeconds } from '@muster/contract';
import type { ApiRequest } from '@muster/sdk/admin';
import { useState } from 'preact/hooks';
import { getErrorCode } from '../../api/errors.ts';
import { type KeyEntry, label, rawMember, rawParam } from '../../api/raw-names.ts';
import { keyHref } from '../../store/links.ts';
import type { Read } from '../../store/reads.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { Field } from '../../ui/dialog.tsx';
import { createDraft, valueOfDraft } from '../../values/draft.ts';
import { Editor, requireSucceeded, useSeen } from '../../values/editor.tsx';

type State = Read<KeyEntry | undefined>;
type Props = {
  readonly name: string;
  /** It follows the store while the dialog is open. */
  readonly now: State;
  readonly onClose: () => void;
};

function useSeenKey(now: State, verb: string) {
  const whoDid = (seen: State) =>
    `Somebody else has ${!now.found ? 'deleted' : seen.found ? 'changed' : 'created'} this key`;
  return useSeen(now, verb, ({ found }) => found?.value, whoDid);
}

/** A transaction, because only that can keep a lease which also has keys that the user may not write. */
function ifUnchanged(name: string, { found, epoch }: State, operation: object): ApiRequest {
  const unchanged = { ...rawMember('key', name), modRevision: found?.modRevision ?? 0 };
  const body = { if: [unchanged], then: [operation] };
  return { method: 'POST', path: '/v1/txn', headers: { 'x-store-epoch': epoch }, body };
}

export function EditKey({ name, now, value: first, onClose }: Props & { readonly value: string }) {
  const [seen, conflict] = useSeenKey(now, 'Save');
  const [draft, setDraft] = useState(() => createDraft(first));
  const value = valueOfDraft(draft, first);
  const lease = seen.found?.leaseId !== undefined && { keepLease: true };
  const put = (raw: string) => ({ put: { ...rawMember('key', name), ...rawMember('value', raw), ...lease } });
  return (
    <ActionDialog
      title={`${seen.found ? 'Edit' : 'Create'} ${label(name)}`}
      verb="Save"
      request={value instanceof Error ? value : ifUnchanged(name, seen, put(value))}
      onDone={requireSucceeded}
      onClose={onClose}
    >
      <Editor draft={draft} original={first} onChange={setDraft} offersHex />
      {conflict || (
        <p class="muted">
          It is saved only if nobody else has written the key in the meantime.
          {lease && ' The key keeps its lease.'}
        </p>
      )}
      {name.startsWith('config/') && (
        <p class="muted">A value that is saved here gets no author in the configuration’s history.</p>
      )}
    </ActionDialog>
  );
}

export function DeleteKey({ name, now, onClose }: Props) {
  const [seen, conflict] = useSeenKey(now, 'Delete');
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
    if (ttl !== '' && !parseSeconds(ttl))
      return new Error('Give the time in whole seconds or more, such as 30s, 10m or 2h.');
    if (value instanceof Error) return value;
    const query = { ...rawParam('key', key), ttl: ttl || undefined };
    return {
      method: 'PUT',
      path: '/v1/entry',
      query,
      headers: { 'if-none-match': '*' },
      body: rawMember('value', value),
    };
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
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        value={key}
        onText={setKey}
      />
      <Editor draft={draft} original="" onChange={setDraft} offersHex />
      <Field
        label="Expires after"
        placeholder="Never, or a time such as 10m"
        autocapitalize="none"
        value={ttl}
        onText={(text) => setTtl(text.trim())}
      />
      {taken === key && (
        <p>
          The key <a href={keyHref(key)}>{label(key)}</a> exists already. Edit it, or choose another name.
        </p>
      )}
    </ActionDialog>
  );
}

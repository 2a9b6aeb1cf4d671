/** Undoes the writes of a configuration's key that no guard has seen, as in etcd behind a gateway. Each stays as a refused version. */
import { describeCopy } from '@muster/contract';
import { toDefaultLayer } from '../store/layer-id.ts';
import type { StoreParts } from '../store/parts.ts';
import { holdsText } from '../store/settle.ts';
import type { ConfigTable } from '../store/table.ts';
import { writeFindings } from './findings.ts';

/** Tells whether a configuration's key is not as the servers have left it. `keyRevision` is 0 if the key is absent. */
export function needsRepair(table: ConfigTable, name: string, keyRevision: number): boolean {
  const id = toDefaultLayer(name);
  if (table.listVersions(name).some(({ secret }) => secret)) return keyRevision !== 0;
  if (!table.getCurrent(id)) return false;

  const head = table.getHead(id);
  return head?.keyRevision !== keyRevision || head.invalid !== undefined;
}

export function repairCopies(parts: StoreParts, names: readonly string[]): Promise<void> {
  const { store, table, texts } = parts;
  return writeFindings(parts, names, async (findings, key) => {
    const { name, revision, value } = key;
    if (!needsRepair(table, name, value ? revision : 0)) return;

    const id = toDefaultLayer(name);
    const current = table.getCurrent(id);
    const isKept = revision === table.getHead(id)?.keyRevision;
    const repeats = isKept || (value && current && holdsText(value, await texts.load(current))) || undefined;

    const reason = `its key was ${value ? 'written' : 'deleted'} directly, which is undone: ${describeCopy(name)}`;
    findings.add(key, await findings.read(key), { state: 'refused', reason, repeats });
    if (!repeats)
      store.session.warn({ config: name, revision, reason }, "a write of a configuration's key is undone");
  });
}

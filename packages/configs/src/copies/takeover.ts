/** Publishing a name ends it as a plain key. What the key held stays in the history. */
import { describePublishing, KvError } from '@muster/contract';
import { isDefaultLayer, toDefaultLayer } from '../store/layer-id.ts';
import { toPlainKey } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import { ifExists } from '../store/records.ts';
import { holdsText } from '../store/settle.ts';
import type { ChangeDraft } from '../store/writer.ts';
import { examineKeys } from './findings.ts';

const REASON = 'the plain key held this before the name was published';

/** Lists the names that a draft gives a layer, and whose default layer does not exist yet. */
function listNewNames({ table }: StoreParts, { proposal }: ChangeDraft): string[] {
  const names = new Set(proposal.layers.flatMap((version) => ifExists(version)?.name ?? []));
  return [...names].filter((name) => !table.getCurrent(toDefaultLayer(name)));
}

const mapDefaultTexts = ({ proposal, texts }: ChangeDraft) =>
  new Map(proposal.layers.filter(isDefaultLayer).map(({ name, textId = '' }) => [name, texts.get(textId)]));

/** Rejects with CONFLICT if a draft would lay a namespace's layer over a plain key, whose value no reader gets. */
export async function refuseLayersOverKeys(parts: StoreParts, draft: ChangeDraft): Promise<void> {
  const texts = mapDefaultTexts(draft);
  const isFirstLayer = (name: string) => !texts.get(name) && parts.table.listVersions(name).length === 0;
  const names = listNewNames(parts, draft).filter(isFirstLayer);

  const found = await parts.store.readAll(names.map((name) => ({ key: toPlainKey(name), keysOnly: true })));
  const name = names.find((_, at) => found[at]?.length);
  if (name === undefined) return;

  const detail = `config/${name} is a plain key, so ${name} cannot get a layer: delete the key, or ${describePublishing(name)}`;
  throw new KvError('CONFLICT', { detail });
}

/** See `PlainKeys.propose`. */
export async function proposeWithTakeover(
  parts: StoreParts,
  plan: () => Promise<ChangeDraft | undefined>,
): Promise<void> {
  const done = new Set<string>();
  let takeover: ChangeDraft | undefined;
  do {
    await parts.writer.propose(async () => {
      const draft = await plan();
      if (draft) await refuseLayersOverKeys(parts, draft);
      takeover = draft && (await draftTakeover(parts, draft, done));
      return takeover ?? draft;
    });
    for (const { name } of takeover?.proposal.layers ?? []) done.add(name);
  } while (takeover);
}

/** Drafts the versions that have to be written before `draft`, apart from those of the names that are `done`. */
async function draftTakeover(parts: StoreParts, draft: ChangeDraft, done: ReadonlySet<string>) {
  const { table } = parts;
  const texts = mapDefaultTexts(draft);
  const secrets = new Set(draft.proposal.layers.flatMap(({ name, secret }) => (secret ? name : [])));
  const isAdopted = (name: string) => ifExists(table.getHead(toDefaultLayer(name))?.current) !== undefined;
  const names = listNewNames(parts, draft).filter(
    (name) => !done.has(name) && (texts.get(name) || isAdopted(name)),
  );

  const examined = await examineKeys(parts, names, async (findings, key) => {
    const { name, revision, value } = key;
    // The last value that 1.0.0-rc.3 has adopted must not come back with the name.
    if (!value && isAdopted(name)) findings.add(key, undefined, { state: 'promoted', imported: true });

    const text = texts.get(name);
    const isKept = revision === table.getHead(toDefaultLayer(name))?.keyRevision;
    if (!value || !text || isKept) return;
    // A secret has no copy that could stand in for the key.
    if (holdsText(value, text) && !secrets.has(name)) return;

    findings.add(key, await findings.read(key), { state: 'replaced', reason: REASON, imported: true });
  });
  return examined.draft;
}

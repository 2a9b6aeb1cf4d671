/** Makes a write of a layer replace only what the person has seen: its promoted version, and the change that is under way. */
import type { ConfigRollout, LayerId } from '@muster/contract';
import { useState } from 'preact/hooks';
import { label } from '../../api/raw-names.ts';
import { Checkbox } from '../../ui/dialog.tsx';
import { count } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import { useSeen } from '../../values/editor.tsx';
import { nameWriter } from '../../values/own-write.ts';
import { Comparison } from './history.tsx';
import { findChangedLayer, isOpen, nameAuthor, nameLayer, type SourceState } from './layer.ts';

/** All but `layer` follow the store while a dialog is open. */
export type LiveLayer = {
  readonly layer: LayerId;
  /** The promoted text. */
  readonly now: SourceState;
  /** The promoted version, which is 0 if there is none. It is absent if the person may not even list the layer. */
  readonly version: number | undefined;
  /** Whether its name is a secret. */
  readonly isSecret: boolean;
  /** The layer's latest change. */
  readonly change: ConfigRollout | undefined;
};

type Condition = { readonly ifMatch?: string; readonly ifVersion?: number };

/** Says what a change under way is, and what else ends with it. */
export function ChangeUnderWay({
  layer,
  change,
}: {
  readonly layer: LayerId;
  readonly change: ConfigRollout;
}) {
  const { version = 0, before = 0 } = findChangedLayer(change, layer) ?? {};
  const author = nameAuthor(change);
  const others = change.layers.length - 1;
  return (
    <>
      <p>
        <strong>
          Version {version}
          {author && ` by ${author}`} is {change.state === 'trial' ? 'on trial' : 'being checked'}.
        </strong>{' '}
        {change.note && <q>{label(change.note)}</q>}
        {others > 0 && ` It stands or falls together with ${count(others, 'other layer')}.`}
      </p>
      <Comparison layer={layer} from={before} to={version} />
    </>
  );
}

/**
 * Returns the condition under which a write replaces the change under way, or an error until the person has agreed to that, and the
 * notice that asks. Both are absent if no change is under way.
 */
export function useReplacement({ layer, change }: LiveLayer) {
  const [agreedId, setAgreedId] = useState<string>();
  const underWay = change && isOpen(change) && findChangedLayer(change, layer);
  if (!underWay) return [undefined, undefined] as const;

  const isAgreed = agreedId === change.id;
  const notice = (
    <Notice tone="warn">
      <div class="conflict">
        <ChangeUnderWay layer={layer} change={change} />
        <Checkbox
          text="End that change, and make mine instead"
          isOn={isAgreed}
          onChange={(isOn) => setAgreedId(isOn ? change.id : undefined)}
        />
      </div>
    </Notice>
  );
  const refusal = new Error(`Wait for the end of version ${underWay.version}, or agree above that it ends.`);
  return [isAgreed ? { ifVersion: underWay.version } : refusal, notice] as const;
}

/**
 * Returns the condition of a write or why it must not be sent, a notice if somebody else was faster, and one about a change under way.
 * `isDone` says that the layer is as the dialog would leave it.
 */
export function useCondition(live: LiveLayer, verb: string, isDone: boolean) {
  const { layer, now, version } = live;
  const source = typeof now === 'object' ? now : undefined;
  const found = version ? { modRevision: version, source } : undefined;
  const whoDid = () =>
    version
      ? `${nameWriter(nameLayer(layer), version)} written version ${version}`
      : 'This layer was deleted';
  const [seen, conflict] = useSeen(
    { epoch: '', found },
    { verb, whoDid, isDone, getText: (state) => state.found?.source?.text },
  );
  const [replacement, caveat] = useReplacement(live);

  const findCondition = (): Condition | Error => {
    if (replacement && !conflict) return replacement;
    if (version === undefined) return {};
    if (!seen.found) return { ifVersion: 0 };
    // A text that the person may not read has no ETag.
    return seen.found.source ? { ifMatch: seen.found.source.etag } : { ifVersion: seen.found.modRevision };
  };
  return { condition: findCondition(), conflict, caveat };
}

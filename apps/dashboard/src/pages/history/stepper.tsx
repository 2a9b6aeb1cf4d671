/** Chooses the revision. */
import type { History } from '@muster/contract';
import { useEffect, useState } from 'preact/hooks';
import { number } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { hrefWith, route, setQuery } from '../../ui/location.ts';
import { describeStep } from './changes.tsx';
import { earlier, later } from './position.ts';

/** The URL names the store, because the same revision of another store is unrelated. Without a revision it is now. */
export const queryFor = (revision: number | undefined, epoch: string) => ({
  revision,
  epoch: revision === undefined ? undefined : epoch,
  from: undefined,
});

export function Stepper({ history, at }: { readonly history: History; readonly at: number | undefined }) {
  const { oldest, newest, epoch } = history;
  const [dragged, setDragged] = useState<number>();
  const go = (revision: number | undefined) => setQuery(queryFor(revision, epoch));
  const step = (find: typeof earlier) => {
    // The URL is ahead of this component if keys come faster than it is drawn.
    const revision = find(history, Number(route.peek().query.get('revision') ?? newest));
    if (revision !== undefined) go(revision);
  };
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const find = { ArrowLeft: earlier, ArrowRight: later }[event.key];
      const isTyping = (event.target as Element).closest('input:not([type=range]), select, textarea, dialog');
      if (!find || isTyping || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      step(find);
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [history]);
  const position = at ?? newest;
  // A disabled button would lose the keyboard's focus.
  const button = (text: string, isOff: boolean, onClick: () => void, key?: string) => (
    <button type="button" aria-disabled={isOff} aria-keyshortcuts={key} onClick={onClick}>
      {text}
    </button>
  );
  return (
    <section class="card stepper" aria-label="Choice of the revision">
      <p class="position" aria-live="polite">
        <strong>Revision {number(dragged ?? position)}</strong>{' '}
        {at === undefined && dragged === undefined && <span class="muted">now</span>}
      </p>
      <div class="controls">
        {button('Oldest', position === oldest, () => go(oldest))}
        {button('← Earlier', earlier(history, position) === undefined, () => step(earlier), 'ArrowLeft')}
        {button('Later →', later(history, position) === undefined, () => step(later), 'ArrowRight')}
        {button('Now', at === undefined, () => go(undefined))}
      </div>
      <input
        type="range"
        aria-label="Revision"
        min={oldest}
        max={newest}
        value={dragged ?? position}
        onInput={(event) => setDragged(event.currentTarget.valueAsNumber)}
        onChange={(event) => {
          setDragged(undefined);
          go(event.currentTarget.valueAsNumber);
        }}
      />
      <p class="muted range">
        Revisions {number(oldest)} to {number(newest)} are retained. The store keeps the order of changes, but
        not their times.
      </p>
    </section>
  );
}

type TimelineProps = { readonly history: History; readonly current: number | undefined };

export function Timeline({ history: { steps, epoch }, current }: TimelineProps) {
  return (
    <Card title="Nearby changes">
      <ol class="timeline">
        {steps.toReversed().map((step) => {
          const { tone, subject, text } = describeStep(step);
          return (
            <li key={step.revision} data-tone={tone}>
              <a
                href={hrefWith(queryFor(step.revision, epoch))}
                aria-current={step.revision === current ? 'step' : undefined}
              >
                <span>
                  {subject} <span class="muted">{text}</span>
                </span>
                <span class="muted number">{number(step.revision)}</span>
              </a>
            </li>
          );
        })}
      </ol>
    </Card>
  );
}

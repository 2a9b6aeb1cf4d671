import type { Tone } from '@muster/services';
import type { ComponentChildren } from 'preact';

export type { Tone };

/** A state in a word or two. The colour only repeats what the words say. */
export function Badge({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }) {
  return (
    <span class="badge" data-tone={tone}>
      {children}
    </span>
  );
}

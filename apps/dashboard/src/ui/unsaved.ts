/** Asks before text that was typed is thrown away: by Cancel, Escape, Back, a link, a reload or the closing of the tab. */
import { useLayoutEffect } from 'preact/hooks';

let unsavedEditors = 0;

addEventListener('beforeunload', (event) => {
  if (unsavedEditors > 0) event.preventDefault();
});

/** Marks the page for as long as the calling editor has text that is not saved. */
export function useUnsavedText(isUnsaved: boolean): void {
  useLayoutEffect(() => {
    if (!isUnsaved) return;
    unsavedEditors++;
    return () => void unsavedEditors--;
  }, [isUnsaved]);
}

/** Returns whether no text would be lost, or the person agrees to lose it. */
export const mayDiscardText = (): boolean =>
  unsavedEditors === 0 || confirm('Your text is not saved. Discard it?');

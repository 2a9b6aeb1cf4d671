import type { ApiRequest } from '@muster/sdk/admin';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { toCurlCommand } from '../api/curl.ts';
import { addPrecondition, type GuardedRequest } from '../api/guard.ts';
import { mapInParallel } from '../api/parallel.ts';
import { session } from '../api/session.ts';

type CopyProps = {
  readonly requests: readonly GuardedRequest[];
  /** It runs when the guards have answered, with the reason if there is no command. */
  readonly onChecked: (error?: unknown) => void;
};

type Copy = {
  /** The command without preconditions, which tells whether the dialog still means the same. */
  readonly draft: string;
  readonly isInClipboard: boolean;
};

function toScript(requests: readonly ApiRequest[]): string {
  const needsToken = session.value !== undefined;
  return requests.map((request) => toCurlCommand(request, needsToken)).join('\n');
}

/** Copies the requests with the preconditions that the console would send now, and shows what was copied. */
export function CopyAsCurl({ requests, onChecked }: CopyProps): JSX.Element {
  const ref = useRef<HTMLPreElement>(null);
  const [lastCopy, setLastCopy] = useState<Copy>();
  const draft = toScript(requests);
  const current = lastCopy?.draft === draft ? lastCopy : undefined;

  const copy = async (): Promise<void> => {
    try {
      const script = toScript(await mapInParallel(requests, addPrecondition));
      const isInClipboard = ref.current !== null && (await showAndCopy(ref.current, script));
      setLastCopy({ draft, isInClipboard });
      onChecked();
    } catch (error) {
      setLastCopy(undefined);
      onChecked(error);
    }
  };
  return (
    <>
      <button type="button" class="quiet copy" onClick={copy}>
        {current?.isInClipboard ? 'Copied' : 'Copy as curl'}
      </button>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, which needs the focus */}
      <pre ref={ref} class="curl" hidden={current === undefined} tabIndex={0} />
    </>
  );
}

/** Returns whether the clipboard has the text. If the browser refuses, the text stays selected, and the person can copy it. */
async function showAndCopy(element: HTMLElement, text: string): Promise<boolean> {
  element.textContent = text;
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    // A page without TLS has no `navigator.clipboard`.
    element.hidden = false;
    getSelection()?.selectAllChildren(element);
    return document.execCommand('copy');
  }
}

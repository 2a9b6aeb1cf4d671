/** Every change that the console makes is an HTTP request, which the person can also copy. */

import { type ApiRequest, encodeQuery } from '@muster/sdk/admin';
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { getErrorMessage } from '../api/errors.ts';
import { type GuardedRequest, sendGuarded } from '../api/guard.ts';
import { mapInParallel } from '../api/parallel.ts';
import { refresh } from '../api/resource.ts';
import { CopyAsCurl } from './copy-as-curl.tsx';
import { Dialog } from './dialog.tsx';
import { FormError } from './form-error.tsx';
import { number } from './format.ts';
import { mayDiscardText } from './unsaved.ts';

const FAILURES_SHOWN = 3;

type Requests = GuardedRequest | GuardedRequest[];

type ActionProps = {
  readonly title: string;
  /** The label of the button that sends the request, such as `Drain`. */
  readonly verb: string;
  readonly isDangerous?: boolean;
  /** The request for what is typed at present. An error says why there is none. A function is asked again when it is sent. */
  readonly request: Requests | Error | (() => Requests | Error);
  /** It gets the body of each successful response, before the dialog closes. */
  readonly onDone?: (body: unknown) => void;
  /** It runs after a failure. The dialog stays open and shows the reason. */
  readonly onFailed?: (error: unknown) => void;
  readonly onClose: () => void;
  /** A warning above the buttons. It is hidden while the request is under way, whose own effect may cause it. */
  readonly caveat?: ComponentChildren;
  /** What will happen, and the fields. */
  readonly children?: ComponentChildren;
};

export function ActionDialog(props: ActionProps) {
  const { title, verb, isDangerous, onDone, onFailed, onClose, caveat, children } = props;
  const [{ isBusy, error }, setState] = useState<{ isBusy?: boolean; error?: unknown }>({});
  const requestNow = () => (typeof props.request === 'function' ? props.request() : props.request);
  const request = requestNow();
  const [batch] = useState((): Batch => ({ done: new Set(), isClosed: false }));
  useEffect(() => () => void (batch.isClosed = true), []);
  const onSent = (body: unknown) => {
    onDone?.(body);
    if (batch.done.size % 10 === 0) setState({ isBusy: true });
  };
  const submit = async () => {
    if (isBusy) return;
    const request = requestNow();
    if (request instanceof Error) return setState({ error: request });
    setState({ isBusy: true });
    try {
      if (Array.isArray(request)) await sendAll(request, batch, onSent);
      else {
        const { body } = await sendGuarded(request);
        onDone?.(body);
      }
      onClose();
    } catch (error) {
      setState({ error });
      onFailed?.(error);
    }
    refresh();
  };
  return (
    <Dialog title={title} onSubmit={submit} onClose={onClose} mayClose={mayDiscardText}>
      {children}
      {!isBusy && caveat}
      {error !== undefined && <FormError error={error} />}
      <footer>
        <button type="submit" class={isDangerous ? 'danger' : 'primary'} aria-disabled={isBusy}>
          {isBusy ? `Sending… ${batch.done.size || ''}` : verb}
        </button>
        <button type="button" onClick={() => mayDiscardText() && onClose()}>
          Cancel
        </button>
        {!(request instanceof Error) && (
          <CopyAsCurl
            requests={[request].flat()}
            onChecked={(error) => setState((state) => ({ ...state, error }))}
          />
        )}
      </footer>
    </Dialog>
  );
}

/** `done` has the URLs of the requests that have succeeded, so that a second try sends only the rest. */
type Batch = { readonly done: Set<string>; isClosed: boolean };

const toUrl = ({ path, query }: ApiRequest): string => path + encodeQuery(query);

/** Goes on after a failure, and then rejects with a summary. It stops when the dialog is closed. */
async function sendAll(
  requests: readonly GuardedRequest[],
  batch: Batch,
  onSent: (body: unknown) => void,
): Promise<void> {
  const unsent = requests.filter((request) => !batch.done.has(toUrl(request)));
  const failures: string[] = [];
  await mapInParallel(unsent, async (request) => {
    if (batch.isClosed) return;
    await sendGuarded(request).then(
      ({ body }) => {
        batch.done.add(toUrl(request));
        onSent(body);
      },
      (error) =>
        failures.push(`${decodeURIComponent(request.path.replace(/.*\//, ''))}: ${getErrorMessage(error)}`),
    );
  });
  if (failures.length === 0) return;
  const summary = `${number(failures.length)} of ${number(requests.length)} failed, and only those are sent if you try again.`;
  throw new Error(`${summary} ${failures.slice(0, FAILURES_SHOWN).join('; ')}`);
}

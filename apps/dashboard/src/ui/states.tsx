/** What a view shows instead of its data, or above it. */
import type { ComponentChildren } from 'preact';
import { getErrorMessage, getErrorStatus } from '../api/errors.ts';
import type { Resource } from '../api/resource.ts';
import { loginPrompt } from '../api/session.ts';
import type { Tone } from './badge.tsx';

export function Notice({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }) {
  return (
    <div class="notice" data-tone={tone} role={tone === 'bad' ? 'alert' : 'status'}>
      {children}
    </div>
  );
}

type EmptyProps = { readonly title: string; readonly children?: ComponentChildren };

export function Empty({ title, children }: EmptyProps) {
  return (
    <div class="empty">
      <p class="title">{title}</p>
      {children}
    </div>
  );
}

export const EmptyCard = (props: EmptyProps) => (
  <div class="card">
    <Empty {...props} />
  </div>
);

type LoadedProps<T> = {
  readonly resource: Resource<T>;
  /** What is read, such as `the services`. */
  readonly what: string;
  readonly children: (data: T) => ComponentChildren;
};

/** Shows a resource's data, or that it is loading, not permitted, failed or out of date. */
export function Loaded<T>({ resource: { data, error }, what, children }: LoadedProps<T>) {
  if (getErrorStatus(error) === 403)
    return <Empty title={`You may not read ${what}`}>{getErrorMessage(error)}</Empty>;
  if (data === undefined && error === undefined) return <p class="loading">Loading {what}…</p>;
  return (
    <>
      {error !== undefined && !loginPrompt.value && (
        <Notice tone={data === undefined ? 'bad' : 'warn'}>
          <strong>{data === undefined ? `Could not read ${what}.` : 'This may be out of date.'}</strong>{' '}
          {getErrorMessage(error)}
        </Notice>
      )}
      {data !== undefined && children(data)}
    </>
  );
}

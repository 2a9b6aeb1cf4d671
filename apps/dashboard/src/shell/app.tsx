import type { ComponentType } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect, useState } from 'preact/hooks';
import { clientFor, failOver, otherMembers } from '../api/connection.ts';
import { baseUrl, endpoint } from '../api/endpoint.ts';
import { getErrorMessage } from '../api/errors.ts';
import { loadPermissions } from '../api/permissions.ts';
import { usePolled } from '../api/resource.ts';
import { loginPrompt, session } from '../api/session.ts';
import { href, namespace, route } from '../ui/location.ts';
import { Empty, Notice } from '../ui/states.tsx';
import { Header } from './header.tsx';
import { Login } from './login.tsx';
import { ROUTES } from './routes.ts';

const PERMISSIONS_EVERY_MS = 15_000;
const LOAD_PAGES_AFTER_MS = 1_000;

export function App() {
  const ns = namespace.value;
  useEffect(() => void clientFor(ns), [ns, endpoint.value]);
  useEffect(loadPagesSoon, []);
  usePolled(loadPermissions, [session.value?.name], PERMISSIONS_EVERY_MS);
  const [path = ROUTES[0]?.path] = route.value.segments;
  return (
    <>
      <Header path={path} />
      <main id="main" class="stack" tabIndex={-1}>
        {otherMembers.value.length > 0 && <OtherMembers />}
        <Page key={path} path={path} />
      </main>
      {loginPrompt.value && <Login />}
    </>
  );
}

const viewAt = (server: string): string => `${server}/ui/${location.hash}`;

/** Members refuse a page that was opened under a name that none of them advertises, so it has to be loaded again. */
function OtherMembers() {
  return (
    <Notice tone="warn">
      <strong>The server of this page does not answer.</strong> If you can reach the members directly, open
      this view at one of them:{' '}
      <span class="badges">
        {otherMembers.value.map((url) => (
          <a key={url} class="button" href={viewAt(url)}>
            {new URL(url).host}
          </a>
        ))}
      </span>
    </Notice>
  );
}

/** Only the server of this page has the code of its views, and it may be gone by the time that one is opened. */
function loadPagesSoon(): void {
  setTimeout(() => Promise.allSettled(ROUTES.map(({ load }) => load())), LOAD_PAGES_AFTER_MS);
}

/** Loads a page's code, and keeps a failure of the page away from the navigation. */
function Page({ path }: { readonly path: string | undefined }) {
  const [loading] = useState(() => ROUTES.find((route) => route.path === path)?.load());
  const [loaded, setLoaded] = useState<{ View?: ComponentType; error?: unknown }>({});
  const [crash] = useErrorBoundary(reportError);
  // An ordinary effect runs after a frame, by when a failed load has been reported as unhandled.
  useLayoutEffect(() => {
    if (!(loading instanceof Promise)) return;
    loading.then(
      (View) => setLoaded({ View }),
      async (error) => {
        await failOver();
        if (endpoint.peek() === baseUrl) setLoaded({ error });
        else location.assign(viewAt(endpoint.peek()));
      },
    );
  }, [loading]);
  const error = crash ?? loaded.error;
  if (error)
    return (
      <Notice tone="bad">This view failed: {getErrorMessage(error)}. Reload the page to try again.</Notice>
    );
  if (loading === undefined)
    return (
      <Empty title="There is no such view">
        <a href={href([])}>Go to the services.</a>
      </Empty>
    );
  const View = loading instanceof Promise ? loaded.View : loading;
  return View ? <View /> : null;
}

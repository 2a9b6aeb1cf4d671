import type { ComponentType } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { clientFor } from '../api/connection.ts';
import { baseUrl, endpoint } from '../api/endpoint.ts';
import { getErrorMessage } from '../api/errors.ts';
import { findPageServer, viewAt } from '../api/failover.ts';
import { loadPermissions } from '../api/permissions.ts';
import { usePolled } from '../api/resource.ts';
import { loginPrompt, logout, session } from '../api/session.ts';
import { href, namespace, route } from '../ui/location.ts';
import { Empty, Notice } from '../ui/states.tsx';
import { Header } from './header.tsx';
import { Login } from './login.tsx';
import { NoLeader, OtherMembers } from './outage.tsx';
import { ROUTES } from './routes.ts';

const PERMISSIONS_EVERY_MS = 15_000;
const LOAD_PAGES_AFTER_MS = 1_000;
/** The elements that may hold what a person has typed. */
const TYPED = 'main :is(dialog, textarea)';

export function App() {
  const ns = namespace.value;
  useEffect(() => void clientFor(ns), [ns, endpoint.value]);
  useEffect(loadPagesSoon, []);
  usePolled(loadPermissions, [session.value?.name], PERMISSIONS_EVERY_MS);
  const [path = ROUTES[0]?.path] = route.value.segments;
  if (logout.value) return <LoggedOut {...logout.value} />;
  return (
    <>
      <Header path={path} />
      <Main path={path} />
      {loginPrompt.value && <Login />}
    </>
  );
}

/** Without a login nothing that was read with one stays on the page. What the person has typed is only hidden, until the next login. */
function Main({ path }: { readonly path: string | undefined }) {
  const isLocked = loginPrompt.value !== undefined && !loginPrompt.value.isOptional;
  const isKept = useMemo(() => !isLocked || document.querySelector(TYPED) !== null, [isLocked]);
  return (
    <main id="main" class="stack" tabIndex={-1} hidden={isLocked}>
      <OtherMembers />
      {path !== 'members' && <NoLeader />}
      {isKept && <Page key={path} path={path} />}
    </main>
  );
}

function LoggedOut({ notice, server }: NonNullable<typeof logout.value>) {
  return (
    <main>
      {server === undefined ? (
        <p class="loading">Logging out…</p>
      ) : (
        <Empty title="You are logged out">
          <p>{notice}</p>
          {server === baseUrl ? (
            'No server answers. Reload the page once one is back.'
          ) : (
            <a href={viewAt(server)}>Log in at {new URL(server).host}</a>
          )}
        </Empty>
      )}
    </main>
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
        const server = (await findPageServer()) ?? baseUrl;
        if (server === baseUrl) setLoaded({ error });
        else location.assign(viewAt(server));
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

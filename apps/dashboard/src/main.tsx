import { MusterError } from '@muster/sdk/browser';
import { render } from 'preact';
import { baseUrl } from './state/base-url.ts';
import { follow } from './state/store.ts';
import { Feed } from './views/feed.tsx';
import { Header } from './views/header.tsx';
import { Login } from './views/login.tsx';
import { Members } from './views/members.tsx';
import { Services } from './views/services.tsx';

function App() {
  return (
    <>
      <Header />
      <Login />
      <main>
        <Services />
        <aside>
          <Members />
          <Feed />
        </aside>
      </main>
    </>
  );
}

/** `/` puts the cursor into the filter, as in most tools that have one. */
addEventListener('keydown', (event) => {
  const typing = event.target instanceof HTMLInputElement;
  if (event.key !== '/' || typing || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  document.getElementById('filter')?.focus();
});

// Start the requests before rendering, so that the two overlap.
const following = follow(baseUrl);
const root = document.getElementById('app');
if (root) render(<App />, root);
following.catch((error) => {
  // A login is required, but the first request did not reveal that. Reload to show the login dialog.
  if (error instanceof MusterError && error.status === 401) location.reload();
  else throw error;
});

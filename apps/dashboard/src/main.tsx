import { effect } from '@preact/signals';
import { render } from 'preact';
import { resumeSignIn } from './api/session.ts';
import { App } from './shell/app.tsx';
import { route } from './ui/location.ts';

/** `/` puts the cursor into the filter, as in most tools that have one. */
addEventListener('keydown', (event) => {
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  document.getElementById('filter')?.focus();
});

const root = document.getElementById('app') as HTMLElement;
if (location.search) render(<p class="loading">Signing in…</p>, root);
void resumeSignIn().then(() => render(<App />, root));

// Another view begins at its top, for the eye and for the keyboard, as another page would.
let path = route.peek().segments.join('/');
effect(() => {
  const before = path;
  path = route.value.segments.join('/');
  if (path === before) return;
  document.getElementById('main')?.focus({ preventScroll: true });
  scrollTo(0, 0);
});

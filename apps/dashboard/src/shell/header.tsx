import type { ConnectionStatus } from '@muster/sdk/browser';
import { status } from '../api/connection.ts';
import { endpoint } from '../api/endpoint.ts';
import { cluster, isLeaderless } from '../api/failover.ts';
import { logOut, offerLogin, session, userName, wasRefusedWithoutLogin } from '../api/session.ts';
import { Badge, type Tone } from '../ui/badge.tsx';
import { href } from '../ui/location.ts';
import { nextTheme, theme } from '../ui/theme.ts';
import { ROUTES } from './routes.ts';

const THEME_SIGNS = { auto: '◐', light: '☀', dark: '☾' };

function describe(current: ConnectionStatus): readonly [Tone, string] {
  if (isLeaderless.value) return ['bad', 'No leader'];
  if (current.state === 'backoff') return ['bad', 'Connection lost'];
  if (current.state === 'paused') return ['neutral', 'Paused'];
  if (current.state !== 'open' && current.state !== 'draining') return ['neutral', 'Connecting'];
  if (cluster.value?.leader === null) return ['bad', 'No leader'];
  const down = cluster.value?.members.filter(({ health }) => health === 'down').length ?? 0;
  return down > 0 ? ['warn', `Live, ${down} ${down === 1 ? 'member' : 'members'} down`] : ['good', 'Live'];
}

export function Header({ path }: { readonly path: string | undefined }) {
  const current = status.value;
  const [tone, text] = describe(current);
  return (
    <header class="bar">
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        Skip to the content
      </button>
      <a class="brand" href={href([])}>
        <img src="icon.svg" alt="" width="26" height="26" />
        Muster
      </a>
      <nav aria-label="Views">
        {ROUTES.map((route) => (
          <a
            key={route.path}
            href={href([route.path])}
            aria-current={route.path === path ? 'page' : undefined}
          >
            {route.title}
          </a>
        ))}
        <a class="wide-only" href={`${endpoint.value}/docs`}>
          API
        </a>
      </nav>
      <div class="tools">
        <a href={href(['members'])} title={'endpoint' in current ? current.endpoint : undefined}>
          <span role="status">
            <Badge tone={tone}>{text}</Badge>
          </span>
        </a>
        {!session.value && userName.value && (
          <span class="muted user">
            <span class="wide-only">Logged in as </span>
            {userName.value}
          </span>
        )}
        {!session.value && (userName.value || wasRefusedWithoutLogin.value) && (
          <button type="button" onClick={offerLogin}>
            {userName.value ? (
              <span>
                Switch<span class="wide-only"> user</span>
              </span>
            ) : (
              'Log in'
            )}
          </button>
        )}
        {session.value && (
          <button type="button" class="quiet user" onClick={logOut}>
            Log out {session.value.name}
          </button>
        )}
        <button
          type="button"
          class="quiet"
          onClick={nextTheme}
          aria-label={`Colours: ${theme.value}. Change`}
        >
          {THEME_SIGNS[theme.value]}
        </button>
      </div>
    </header>
  );
}

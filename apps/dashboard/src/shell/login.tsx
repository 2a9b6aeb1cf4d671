import { isCleartext } from '@muster/contract';
import { useState } from 'preact/hooks';
import { endpoint } from '../api/endpoint.ts';
import { isLeaderless } from '../api/failover.ts';
import { usePolled } from '../api/resource.ts';
import { listIssuers, logIn, loginPrompt, logoutNotice, session, signInAt } from '../api/session.ts';
import { Dialog, Field } from '../ui/dialog.tsx';
import { FormError } from '../ui/form-error.tsx';
import { Notice } from '../ui/states.tsx';

const ISSUERS_EVERY_MS = 15_000;

/** It opens above the view, so that an ended session loses nothing that was typed. */
export function Login() {
  const [error, setError] = useState(loginPrompt.peek()?.error);
  const { data: issuers = [] } = usePolled(listIssuers, [], ISSUERS_EVERY_MS);
  const submit = (form: HTMLFormElement) => {
    const data = new FormData(form);
    logIn({ name: String(data.get('name')), password: String(data.get('password')) }).catch(setError);
  };
  const close = () => (loginPrompt.value = undefined);
  const isOptional = loginPrompt.value?.isOptional;
  return (
    <Dialog title="Log in to Muster" onSubmit={submit} {...(isOptional && { onClose: close })}>
      <p class="muted">{session.value ? 'Your session has ended.' : 'This registry has users.'}</p>
      {logoutNotice && !session.value && <p>You are logged out. {logoutNotice}</p>}
      {isLeaderless.value && (
        <Notice tone="bad">
          <strong>No leader.</strong> Nobody can log in until this server reaches a majority of the members
          again. Start those that are down, or mend the network. A tab that is logged in still shows what the
          server last knew.
        </Notice>
      )}
      {error !== undefined && <FormError error={error} />}
      {issuers.map((issuer) => (
        <button
          key={issuer.url}
          type="button"
          class="primary issuer"
          onClick={() => signInAt(issuer).catch(setError)}
        >
          Sign in with {issuer.url.replace(/^https?:\/\/|\/$/g, '')}
        </button>
      ))}
      {issuers.length > 0 && <p class="muted">Or log in with a password.</p>}
      <Field
        label="User"
        name="name"
        autocomplete="username"
        autocapitalize="none"
        defaultValue={session.value?.signIn ? '' : session.value?.name}
        required
      />
      <Field label="Password" name="password" type="password" autocomplete="current-password" required />
      {isCleartext(endpoint.value) && (
        <label>
          <input type="checkbox" required /> Send it without TLS, although others on the network can read it
        </label>
      )}
      <footer>
        <button type="submit" class={issuers.length > 0 ? undefined : 'primary'}>
          Log in
        </button>
        {isOptional && (
          <button type="button" onClick={close}>
            Cancel
          </button>
        )}
      </footer>
    </Dialog>
  );
}

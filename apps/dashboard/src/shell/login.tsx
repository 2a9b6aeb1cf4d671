import { useState } from 'preact/hooks';
import { getErrorMessage } from '../api/errors.ts';
import { logIn, loginPrompt, session } from '../api/session.ts';
import { Dialog, Field } from '../ui/dialog.tsx';
import { Notice } from '../ui/states.tsx';

/** It opens above the view, so that an ended session loses nothing that was typed. */
export function Login() {
  const [error, setError] = useState<unknown>();
  const submit = (form: HTMLFormElement) => {
    const data = new FormData(form);
    logIn({ name: String(data.get('name')), password: String(data.get('password')) }).catch(setError);
  };
  const close = () => (loginPrompt.value = undefined);
  const isOptional = loginPrompt.value?.isOptional;
  return (
    <Dialog title="Log in to Muster" onSubmit={submit} {...(isOptional && { onClose: close })}>
      <p class="muted">{session.value ? 'Your session has ended.' : 'This registry has users.'}</p>
      <Field
        label="User"
        name="name"
        autocomplete="username"
        autocapitalize="none"
        defaultValue={session.value?.name}
        required
      />
      <Field label="Password" name="password" type="password" autocomplete="current-password" required />
      {error !== undefined && <Notice tone="bad">{getErrorMessage(error)}</Notice>}
      <footer>
        <button type="submit" class="primary">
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

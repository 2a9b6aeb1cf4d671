import { signal } from '@preact/signals';

export type Credentials = { readonly name: string; readonly password: string };

/** Set while a login is required. The function tries the credentials and returns an error message on failure. */
export const ask = signal<((answer: Credentials) => Promise<string | undefined>) | undefined>(undefined);

/** The user who is logged in. */
export type Login = { readonly credentials: Credentials; readonly token: string };

/** Shows the login dialog until a login succeeds. */
export function logIn(server: string): Promise<Login> {
  return new Promise((resolve) => {
    ask.value = async (credentials) => {
      const response = await fetch(`${server}/v1/auth/login`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(credentials),
      }).catch(() => undefined);
      if (response === undefined) return 'The server does not answer';
      const answer = (await response.json()) as { readonly token?: string; readonly detail?: string };
      if (answer.token === undefined) return answer.detail ?? `Refused with ${response.status}`;
      ask.value = undefined;
      resolve({ credentials, token: answer.token });
      return undefined;
    };
  });
}

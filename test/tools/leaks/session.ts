/** The users of a hunt, and what they have been told. */
import { logIn, mint } from '../../suites/conformance/scoped-tokens/suite.ts';
import type { Sample } from './marks.ts';

const TIMEOUT_MS = 50_000;

export const ACCESS_FILE = {
  services: { shop: { config: ['shop', 'db'], checks: true }, stranger: { config: ['shop'] } },
  users: {
    admin: { role: 'admin' },
    operator: { role: 'operator' },
    viewer: { role: 'viewer' },
    pipeline: { publish: { default: ['*'], prod: ['*'] } },
  },
};

export const USERS = [...Object.keys(ACCESS_FILE.services), ...Object.keys(ACCESS_FILE.users)];
/** `page` has a scoped token of the admin's, and `nobody` has no login. */
export const ROLES = ['root', ...USERS, 'page', 'nobody'];
const READERS_OF_SECRETS = ['root', 'admin', 'shop'];

export type Asked = {
  readonly body?: string | Uint8Array<ArrayBuffer>;
  readonly headers?: Record<string, string>;
  /** The answer is meant to have the secret, or a reason that quotes it, for those who may read it. */
  readonly delivers?: boolean;
};

export class Session {
  /** All that must have no secret. */
  readonly samples: Sample[] = [];
  /** What was delivered to those who may read secrets. */
  readonly deliveries: Sample[] = [];
  readonly tokens = new Map<string, string>();
  readonly #pickUrl: () => string;

  constructor(pickUrl: () => string) {
    this.#pickUrl = pickUrl;
  }

  async logIn(): Promise<void> {
    const url = this.#pickUrl();
    for (const name of ['root', ...USERS]) this.tokens.set(name, await logIn(url, name));
    this.tokens.set('page', (await mint(url, 'admin', { configs: ['shop', 'db'] })).token);
  }

  note(role: string, what: string, content: Sample['content'], delivers = false): void {
    const samples = delivers && READERS_OF_SECRETS.includes(role) ? this.deliveries : this.samples;
    samples.push({ place: `${what} for ${role}`, content });
  }

  /** `request` is a method and a path. Of a stream, it reads all until `isEnough`. */
  async ask(role: string, request: string, { body, headers, delivers }: Asked = {}, isEnough?: RegExp) {
    const [method, path = ''] = request.split(' ') as [string, string?];
    const token = this.tokens.get(role);
    const response = await fetch(this.#pickUrl() + path, {
      method,
      headers: { ...(token && { authorization: `Bearer ${token}` }), ...headers },
      body: body ?? null,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });

    let text = '';
    for await (const chunk of response.body ?? []) {
      text += Buffer.from(chunk).toString('latin1');
      if (isEnough?.test(text)) break;
    }
    this.note(
      role,
      `${method} ${path.split('?')[0]}`,
      JSON.stringify([...response.headers]) + text,
      delivers,
    );
    return { status: response.status, etag: response.headers.get('etag') ?? '', text };
  }
}

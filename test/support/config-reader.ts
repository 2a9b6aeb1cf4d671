/** Configurations over plain HTTP and a bare WebSocket, as a program without the SDK uses them. */
import type { AnswerFrame, ConfigFrame, ConfigSelection } from '@muster/contract';
import { Watcher } from '../../packages/gateway/test/v1-harness.ts';

type Options = {
  readonly token?: string;
  readonly headers?: Record<string, string>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
};

/** `request` is a method and a path below `/v1/configs`, such as `GET /orders`. A body has curl's default type unless the headers name one. */
export async function askConfigs(url: string, request: string, { token, headers, body }: Options = {}) {
  const [method, path = ''] = request.split(' ') as [string, string?];
  const response = await fetch(`${url}/v1/configs${path}`, {
    method,
    headers: {
      ...(token && { authorization: `Bearer ${token}` }),
      ...(body !== undefined && { 'content-type': 'application/x-www-form-urlencoded' }),
      ...headers,
    },
    body: body ?? null,
    signal: AbortSignal.timeout(50_000),
  });
  const text = await response.text();
  const isJson =
    text !== '' && /json/.test(response.headers.get('content-type') ?? '') && !path.includes('source');
  const etag = response.headers.get('etag') ?? '';
  return {
    status: response.status,
    headers: response.headers,
    etag,
    text,
    body: isJson ? JSON.parse(text) : undefined,
  };
}

/** A socket with one subscription to configurations. */
export class SocketReader {
  readonly watcher: Watcher;

  private constructor(watcher: Watcher) {
    this.watcher = watcher;
  }

  static async open(url: string, config: ConfigSelection, token?: string): Promise<SocketReader> {
    const watcher = await Watcher.open(Number(new URL(url).port), token ? [`bearer.${token}`] : []);
    watcher.send({ t: 'sub', id: 'c', sel: { config } });
    return new SocketReader(watcher);
  }

  /** Waits for the next `config` frame, and answers it if `state` is given. */
  async next(state?: AnswerFrame['state'], reason?: string): Promise<ConfigFrame> {
    const frame = await this.watcher.find('config');
    if (state) this.watcher.send({ t: 'answer', id: 'c', tag: frame.tag, state, reason });
    return frame;
  }

  async leave(): Promise<void> {
    this.watcher.ws.close(1000);
    await this.watcher.closed;
  }
}

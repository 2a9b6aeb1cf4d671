/** What the tables of cases are made of. */

/** Where a scene's cases run. */
export type Stage = {
  /** The member's client URL, which commands get as `$URL`. */
  readonly url: string;
  /** The working directory of the commands. It is inside a project that has installed both packages. */
  readonly folder: string;
  /** The size of the input, which commands get as `$N`. */
  readonly size: number;
  /** What must stay open while the cases run. */
  readonly clients: { close(): Promise<void> }[];
};

export type Work =
  /** A line of `sh`. One that `follows` does not end by itself, and gets Ctrl-C when it has printed what is expected. */
  | { readonly command: string; readonly follows?: boolean }
  /** A view of the console, such as `#/keys`. */
  | { readonly page: string };

/** A text in the output or on the page that shows that the work is done. It may depend on the size. */
export type Proof = string | ((size: number) => string);

export type Case = readonly [
  feature: string,
  via: 'REST' | 'WebSocket' | 'SDK' | 'command' | 'console',
  work: Work,
  proof: Proof,
  /** The same work by etcdctl or curl, at the same member. It must give the same proof. */
  peer?: Work,
];

/** One kind of input. Each size gets a new member, on which the cases run in their order. */
export type Scene = {
  /** What the sizes count, such as `keys`. */
  readonly name: string;
  /** Each is ten times the one before. */
  readonly sizes: readonly number[];
  /** Fills the store, and writes the files. */
  prepare(stage: Stage): Promise<void>;
  readonly cases: readonly Case[];
};

const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

export const sh = (command: string): Work => ({ command });
export const follow = (work: Work): Work => ({ ...work, follows: true });
export const page = (hash: string): Work => ({ page: hash });
export const ctl = (args: string): Work => sh(`musterd ctl ${args}`);
export const etcdctl = (args: string): Work => sh(`etcdctl ${args}`);
export const curl = (path: string, args = ''): Work => sh(`curl -sSN --fail-with-body "$URL${path}" ${args}`);

/** A module that Node runs. It has `URL` as `url`, `N` as `size`, and `print` for JSON. */
export function script(body: string): Work {
  const prelude = `const url = process.env.URL, size = Number(process.env.N);
    const print = (value) => console.log(JSON.stringify(value));`;
  return sh(`node --input-type=module -e ${quote(`${prelude}\n${body}`)}`);
}

/** A `script` with the packed SDK's client in `muster`. */
export const sdk = (body: string): Work =>
  script(`import { connect } from '@muster/sdk'; const muster = connect(); ${body}; await muster.close();`);

/** A `script` that sends a request of `@muster/sdk/admin`, and prints the answer. It can `read` files. */
export const admin = (request: string): Work =>
  sdk(`import * as admin from '@muster/sdk/admin';
    const read = (path) => process.getBuiltinModule('fs').readFileSync(path, 'utf8');
    print((await admin.send(muster, admin.${request})).body)`);

/** A plain WebSocket that subscribes with the members of a `sub` frame, and prints all frames. */
export const socket = (subscription: object): Work =>
  follow(
    script(`const socket = new WebSocket(url + '/v1/watch', 'watch.v1+json');
      const send = (frame) => socket.send(JSON.stringify(frame));
      socket.onopen = () => [{ t: 'hello', v: 1 }, { t: 'sub', id: 's', ...${JSON.stringify(subscription)} }].forEach(send);
      socket.onmessage = ({ data }) => {
        console.log(data);
        const { t, rev } = JSON.parse(data);
        if (t === 'ev') send({ t: 'ack', id: 's', rev });
      };`),
  );

/** The source of `musterd sync kubernetes`. */
import { setMaxListeners } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { onAbort } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { INSTANCE_FIELDS } from '@muster/services';
import { describeText, type ImportSource, type SourceCommand } from '../source.ts';
import { ResourceCollection } from './api.ts';
import { Kubeconfig, type KubeconfigOptions, LoginError } from './kubeconfig.ts';
import { KINDS } from './objects.ts';
import { Translator } from './translator.ts';

const RETRY_MS = { first: 250, unreachable: 2000, refused: 5000 };
/** After watches have lasted this long, the delays begin anew. */
const STABLE_MS = 10_000;

export type KubernetesOptions = KubeconfigOptions & {
  /** Also imports the Services without the annotation `muster/sync`. */
  readonly all?: boolean | undefined;
  /** The namespaces of Kubernetes to read. Whoever can create a Service in one of them can register instances. */
  readonly namespaces: readonly string[];
  /** How long one watch request lasts. Default: 30. */
  readonly watchSeconds?: number;
};

export const KUBERNETES: SourceCommand = {
  usage: '--kube-namespace NAME',
  summary: 'Imports the pods of the Services that have the annotation muster/sync: "true"',
  fields: {
    kubeconfig: describeText("The default is KUBECONFIG, ~/.kube/config, or else the pod's service account."),
    context: describeText('The context in the kubeconfig. The default is its current one.'),
    all: { ...INSTANCE_FIELDS.permanent, help: 'Also imports the Services without that annotation.' },
    namespaces: {
      type: 'words',
      flag: 'kube-namespace',
      expected: 'names of namespaces in Kubernetes, such as shop',
      accepts: (names) => (names as string[]).every((name) => /^[a-z\d][a-z\d-]{0,62}$/.test(name)),
      help: 'Imports from this namespace of Kubernetes. Repeat the flag for more.',
    },
  },
  required: ['namespaces'],
  open({ values }) {
    try {
      return createKubernetesSource(values as KubernetesOptions);
    } catch (error) {
      throw error instanceof LoginError ? new CommandFailure(error.message) : error;
    }
  },
};

/** Throws a `LoginError` if neither a valid kubeconfig nor a service account is found. */
export function createKubernetesSource(options: KubernetesOptions): ImportSource {
  const config = new Kubeconfig(options, process.env);
  const refusedClaims = new Map<string, string>();
  return {
    async run(sink, signal) {
      for (let failures = 0; !signal.aborted; failures++) {
        const translator = new Translator(sink, options.all ?? false, refusedClaims);
        const { error, watchedMs } = await follow(config, options, translator, signal);
        if (signal.aborted) return;
        const state = error instanceof LoginError ? 'refused' : 'unreachable';
        if (watchedMs >= STABLE_MS) failures = 0;
        sink.fail(state, error.message);
        const delayMs = Math.min(RETRY_MS.first * 2 ** failures, RETRY_MS[state]);
        await setTimeout(delayMs, undefined, { signal }).catch(() => {});
      }
    },
  };
}

/** Lists and watches until something fails. No watch is resumed after that, because the store may be another one by then. */
async function follow(
  config: Kubeconfig,
  { namespaces, watchSeconds = 30 }: KubernetesOptions,
  translator: Translator,
  outer: AbortSignal,
): Promise<{ error: Error; watchedMs: number }> {
  const stop = new AbortController();
  const { signal } = stop;
  setMaxListeners(0, signal);
  const stopListening = onAbort(outer, () => stop.abort());
  let listedAtMs: number | undefined;
  let isPending = false;
  // Events that arrive together are translated together.
  const publishSoon = () => {
    if (isPending) return;
    isPending = true;
    setImmediate(() => {
      isPending = false;
      if (listedAtMs !== undefined && !signal.aborted) translator.publish(performance.now());
    });
  };
  const timer = setInterval(publishSoon, 1000);
  const collections = [...new Set(namespaces)].flatMap((namespace) =>
    KINDS.map(
      (kind) =>
        new ResourceCollection({
          config,
          kind,
          namespace,
          watchSeconds,
          signal,
          onObject(object, isDeleted) {
            translator.apply(kind, object, isDeleted);
            publishSoon();
          },
        }),
    ),
  );
  try {
    await Promise.all(collections.map((collection) => collection.list()));
    // A role that may list but not watch must not look healthy at every attempt.
    const watches = await Promise.all(collections.map((collection) => collection.watch()));
    listedAtMs = performance.now();
    translator.replace(listedAtMs, collections[0]?.store);
    return await Promise.race(watches.map((read) => read()));
  } catch (error) {
    return {
      error: error as Error,
      watchedMs: listedAtMs === undefined ? 0 : performance.now() - listedAtMs,
    };
  } finally {
    stop.abort();
    stopListening();
    clearInterval(timer);
  }
}

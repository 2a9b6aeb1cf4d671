import { Balancer } from '@muster/calls/balancer';
import { Router } from '@muster/calls/router';
import type { Instance } from '@muster/contract';
import { isServing } from '@muster/services';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { listView } from '../../print/printer.ts';
import type { EXPLAIN_FLAGS } from './flags.ts';
import { openRegistry } from './scope.ts';
import { readRules, readServiceName, requireInstances, toJson } from './service.ts';

/** Uses a fresh balancer, so that the wording matches the SDK's `explain()`. */
export const serviceExplain: RunVerb<typeof EXPLAIN_FLAGS> = async (call: VerbCall<typeof EXPLAIN_FLAGS>) => {
  const { zone } = call.flags;
  const service = readServiceName(call.args, 'explain');
  const registry = await openRegistry(call);
  const documents = await requireInstances(call, registry, { service });
  const prng = { float: Math.random };
  const balancer = new Balancer({
    clock: { nowMs: () => performance.now(), wallMs: Date.now },
    prng,
    zone: zone === '' ? undefined : zone,
  });
  for (const document of documents) balancer.set(document);
  const rules = await readRules(call, registry, service);
  const router = new Router({ ...rules, service, lanes: [] }, prng);
  const serving = documents.filter(isServing);
  const served = new Map<object, boolean>();
  const instances = router.explain(balancer.explain().instances, (subset) => {
    if (!served.has(subset)) served.set(subset, serving.some(subset.includes));
    return served.get(subset) as boolean;
  });
  const rows = instances.map(({ instance, called, why }) => [instance.id, called ? 'yes' : 'no', why]);
  if (call.io.outIsTerminal)
    call.io.err(
      "As the registry sees it. A program's own explain() also knows which instances fail or are slow for it.\n",
    );
  const json = () => ({
    instances: instances.map(({ instance, called, why }) => ({
      instance: toJson(instance as Instance),
      called,
      why,
    })),
  });
  await call.printer.print(listView(['INSTANCE', 'CALLED', 'WHY'], rows, json));
};

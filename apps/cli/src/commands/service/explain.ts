import { Balancer } from '@muster/calls/balancer';
import type { Call, Run } from '../../parser/command.ts';
import { listView } from '../../print/printer.ts';
import type { EXPLAIN_FLAGS } from './definitions.ts';
import type { InstanceDocument } from './documents.ts';
import { readServiceName, readSome, toJson } from './service.ts';

/** Uses a fresh balancer, so that the wording matches the SDK's `explain()`. */
export const serviceExplain: Run<typeof EXPLAIN_FLAGS> = async (call: Call<typeof EXPLAIN_FLAGS>) => {
  const { zone } = call.flags;
  const documents = await readSome(call, readServiceName(call.args, 'explain'));
  const balancer = new Balancer({
    clock: { nowMs: () => performance.now(), wallMs: Date.now },
    prng: { float: Math.random },
    zone: zone === '' ? undefined : zone,
  });
  for (const document of documents) balancer.set(document);
  const { instances } = balancer.explain();
  const rows = instances.map(({ instance, called, why }) => [instance.id, called ? 'yes' : 'no', why]);
  if (call.io.outIsTerminal)
    call.io.err(
      "As the registry sees it. A program's own explain() also knows which instances fail or are slow for it.\n",
    );
  const json = () => ({
    instances: instances.map(({ instance, called, why }) => ({
      instance: toJson(instance as InstanceDocument),
      called,
      why,
    })),
  });
  await call.printer.print(listView(['INSTANCE', 'CALLED', 'WHY'], rows, json));
};

import type { Sink, SourceInstance } from '../src/sync/sources/source.ts';

/** Keeps what a source says. */
export class RecordingSink implements Sink {
  /** The keys are `SERVICE/ID`. */
  readonly instances = new Map<string, SourceInstance>();
  /** Has lines such as `put orders/a`, `replace 3` and `refused: why`. */
  readonly calls: string[] = [];
  readonly warnings = new Set<string>();
  store: string | undefined;

  list(): SourceInstance[] {
    return [...this.instances.values()];
  }

  replace(instances: Iterable<SourceInstance>, store?: string): void {
    this.instances.clear();
    for (const one of instances) this.instances.set(`${one.service}/${one.id}`, one);
    this.store = store;
    this.calls.push(`replace ${this.instances.size}`);
  }

  put(instance: SourceInstance): void {
    this.instances.set(`${instance.service}/${instance.id}`, instance);
    this.calls.push(`put ${instance.service}/${instance.id}`);
  }

  delete({ service, id }: Pick<SourceInstance, 'service' | 'id'>): void {
    this.instances.delete(`${service}/${id}`);
    this.calls.push(`delete ${service}/${id}`);
  }

  fail(state: string, reason: string): void {
    this.calls.push(`${state}: ${reason}`);
  }

  warn(text: string): void {
    this.warnings.add(text);
  }

  async flush(): Promise<void> {}
}

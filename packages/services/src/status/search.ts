/** Finds instances by the words that a person types. */
import { hostAndPort, type Instance } from '@muster/contract';
import { isRunning, isServing } from '../instance/serving.ts';

const EXACT_WORD = /^(service|version|zone|origin|host|tag)=./;

/** Returns a test of whether all words occur in what is known of an instance, in any case. A word like `zone=a` is exact. */
export function compileSearch(search: string): (instance: Instance) => boolean {
  const words = (search.toLowerCase().match(/\S+/g) ?? []).map((word) =>
    EXACT_WORD.test(word) ? ` ${word} ` : word,
  );
  if (words.length === 0) return () => true;
  return (instance) => {
    const { service, id, url, address, port, version, zone, status, health, tags, metadata } = instance;
    const named = Object.entries({
      service,
      version,
      zone,
      origin: instance.origin,
      host: hostAndPort(instance)?.host,
    });
    const parts = [
      id,
      url,
      port && `${address}:${port}`,
      instance.malformed ? 'malformed' : status,
      health,
      isServing(instance) ? 'serving' : '',
      isRunning(instance) ? 'running' : '',
      ...tags.map((tag) => `tag=${tag}`),
      ...named.map(([name, value]) => value && `${name}=${value}`),
      // The prefix keeps metadata named `zone` from passing for the instance's zone.
      ...Object.entries(metadata).map(([name, value]) => `meta.${name}=${value}`),
    ];
    const text = ` ${parts.join(' ')} `.toLowerCase();
    return words.every((word) => text.includes(word));
  };
}

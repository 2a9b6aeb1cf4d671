/** A large registry with one sick instance, as keys that can be written in bulk. */
import { servicesPrefix } from '@muster/services';

const KINDS = ['orders', 'billing', 'search', 'catalog', 'checkout', 'mail', 'images', 'accounts'];
const SICK_INDEX = 2345;
const INSTANCES_PER_SERVICE = 20;

const nameOf = (index: number, services: number) => {
  const service = `${KINDS[(index % services) % KINDS.length]}-${index % services}`;
  return { service, id: `${service}-${(0x10000 + index).toString(16)}` };
};

/** The instance that is critical in `fleet(20_000)`. */
export const SICK = nameOf(SICK_INDEX, 20_000 / INSTANCES_PER_SERVICE);

export function fleet(
  size: number,
  { ns = 'default', services = size / INSTANCES_PER_SERVICE } = {},
): (readonly [key: string, value: string])[] {
  return Array.from({ length: size }, (_, index) => {
    const { service, id } = nameOf(index, services);
    const document = {
      address: `10.8.${index >> 8}.${index & 255}`,
      port: 8080,
      version: index % 7 === 0 ? '2.2.0' : '2.1.4',
      zone: `eu-${'abc'[index % 3]}`,
      health: index === SICK_INDEX ? 'critical' : 'passing',
    };
    return [servicesPrefix(ns, service) + id, JSON.stringify(document)];
  });
}

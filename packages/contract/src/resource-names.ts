/** The names that the REST API accepts for namespaces, services, instances, lanes and origins. */
import {
  INSTANCE_ID_PATTERN,
  LANE_NAME_PATTERN,
  NAMESPACE_PATTERN,
  SERVICE_NAME_PATTERN,
} from './gen/names.ts';
import { parsePrefix } from './patterns.ts';

export const DEFAULT_NAMESPACE = 'default';

/** Whether the REST API accepts this name for a namespace. */
export const isNamespace = (name: string): boolean => NAMESPACE_PATTERN.test(name);

/** Whether the REST API accepts this name for a service. */
export const isServiceName = (name: string): boolean => SERVICE_NAME_PATTERN.test(name);

/** Whether this is the name of a service, or the beginning of such names followed by a star. */
export const isServicePattern = (text: string): boolean =>
  text === '*' || isServiceName(parsePrefix(text) ?? text);

/** Whether the REST API accepts this id for an instance. */
export const isInstanceId = (id: string): boolean => INSTANCE_ID_PATTERN.test(id);

/** A lane's name is a label of DNS, because `shop.alice.localhost` enters it. */
export const isLaneName = (name: string): boolean => LANE_NAME_PATTERN.test(name);

/** As a filter, this name stands for the cluster's own instances. */
export const LOCAL_CLUSTER = 'local';

/** The name of an origin is a label of DNS, because `orders.eu.cluster.muster` asks for it. */
export const isOriginName = (name: unknown): name is string =>
  typeof name === 'string' && isLaneName(name) && name !== LOCAL_CLUSTER;

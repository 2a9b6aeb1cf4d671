import { namespace, route } from '../../ui/location.ts';
import { InstancePage } from './instance.tsx';
import { Overview } from './overview.tsx';
import { ServicePage } from './service.tsx';
import './services.css';

/** `#/services`, `#/services/NAME` and `#/services/NAME/ID`. */
export function ServicesPage() {
  const [, service, id] = route.value.segments;
  const key = `${namespace.value}/${service}/${id}`;
  if (service === undefined) return <Overview />;
  return id === undefined ? (
    <ServicePage key={key} service={service} />
  ) : (
    <InstancePage key={key} service={service} id={id} />
  );
}

import { nearest } from '@muster/base';
import { listServices } from '@muster/sdk/admin';
import { useLoaded } from '../../api/resource.ts';
import { json } from '../../api/session.ts';
import { href, namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';

/** Stands in for the state of a service of which nothing is known, because its name is most likely mistyped. */
export function UnknownService({ service }: { readonly service: string }) {
  const ns = namespace.value;
  const { services = [] } = useLoaded((signal) => json(listServices({ ns }), signal), [ns]).data ?? {};
  const meant = nearest(
    service,
    services.map(({ name }) => name),
  );
  return (
    <Notice tone="neutral">
      <strong>
        The namespace {ns} has no service {service}.
      </strong>{' '}
      {meant && (
        <>
          Did you mean <a href={href(['services', meant])}>{meant}</a>?{' '}
        </>
      )}
      It appears here with its first instance.
    </Notice>
  );
}

import { MusterProvider, useKey, useService } from '@muster/sdk/react';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { muster } from './muster.js';

function Banner() {
  const { data } = useKey('flags/banner');
  return <h1>{data ?? 'Welcome'}</h1>;
}

function Orders() {
  const { data, isLoading, isStale, error } = useService('orders');
  if (isLoading) return <p>Loading…</p>;
  return (
    <section>
      {error && <p role="alert">{error.message}</p>}
      <p role="status">{data && `${data.length} instances of orders${isStale ? ', reconnecting…' : ''}`}</p>
      <ul>
        {data?.map(({ id, url }) => (
          <li key={id}>{url}</li>
        ))}
      </ul>
    </section>
  );
}

createRoot(document.querySelector('main')).render(
  <StrictMode>
    <MusterProvider client={muster}>
      <Banner />
      <Orders />
    </MusterProvider>
  </StrictMode>,
);

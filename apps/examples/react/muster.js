import { connect } from '@muster/sdk';

async function token() {
  const response = await fetch('/muster-token', { method: 'POST' });
  if (!response.ok) throw new Error(`the backend answers ${response.status}`);
  return response.text();
}

export const muster = connect({ endpoints: import.meta.env.MUSTER_ENDPOINTS, auth: { token } });

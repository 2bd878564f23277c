/** Calls the schema registry of a simulated broker. */

import type { Call } from '../../../src/broker/operations/call.ts';
import type { ServedOperations } from '../../../src/features/operations.ts';
import { loadFormat } from '../../../src/schema/formats.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';

// Load the modules first. Loading takes real time, during which simulated time would advance.
await import('../../../src/registry/registry.ts');
await loadFormat('AVRO');

export const anonymousCall: Call = {
  caller: { principal: 'User:ANONYMOUS', host: '10.0.0.9', clientId: '', listener: 'CLIENT' },
  signal: undefined,
  timeoutMs: 0,
  forwarded: false,
};

export function recordSchema(name: string, fields: object[] = [{ name: 'n', type: 'int' }]): { schema: string } {
  return { schema: JSON.stringify({ type: 'record', name, fields }) };
}

export async function requestRegistry(
  cluster: SimCluster,
  broker: number,
  method: string,
  url: string,
  body?: object,
  call = anonymousCall,
) {
  const served = await (cluster.machine(broker).operations as Promise<ServedOperations>);
  const request = { method, url, body: body === undefined ? '' : JSON.stringify(body), acceptsUnknownProperties: false };
  const answer = await served.schemas.call(request, call);
  return { status: answer.status, body: JSON.parse(answer.body || 'null') };
}

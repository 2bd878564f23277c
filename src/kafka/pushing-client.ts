/** Shared by the two APIs through which clients push their metrics (KIP-714). */
import { Buffer } from 'node:buffer';
import type { PushingClient } from '../broker/telemetry/client-metrics.ts';
import { MAX_TRAIT_LENGTH } from '../broker/telemetry/subscriptions.ts';
import type { KafkaCall } from './api.ts';

/** Describes the client that calls. `instanceId` has 32 hex digits, and is converted to base64url, the form that Java prints. */
export function pushingClient(instanceId: string, { caller, session }: KafkaCall): PushingClient {
  const cut = (text: string | undefined) => (text ?? '').slice(0, MAX_TRAIT_LENGTH);
  const traits = {
    client_instance_id: Buffer.from(instanceId, 'hex').toString('base64url'),
    client_id: cut(caller.clientId),
    client_software_name: cut(session.software?.name || 'unknown'),
    client_software_version: cut(session.software?.version || 'unknown'),
    client_source_address: caller.host,
    client_source_port: String(session.port ?? ''),
  };
  return { traits, principal: caller.principal, connection: session.signal };
}

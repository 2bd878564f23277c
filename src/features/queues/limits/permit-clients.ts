/**
 * Holds this broker's permit clients, which ask a group's coordinator for permission to lock records. There is one client for each group
 * with limits, for as long as that group has an open queue on this broker.
 */
import type { Partition } from '../../../broker/partition/partition.ts';
import type { Gate } from './gate.ts';
import { keyOf, PermitClient, type PermitClientOptions } from './permit-client.ts';
import type { LockReport } from './protocol.ts';

export class PermitClients {
  readonly options: PermitClientOptions;
  readonly #clients = new Map<string, PermitClient>();
  #serial = 0;

  constructor(options: PermitClientOptions) {
    this.options = options;
  }

  join(gate: Gate): PermitClient {
    const { groupId } = gate.queue;
    const client = this.#clients.getOrInsertComputed(groupId, () => new PermitClient(this.options, groupId));
    client.gates.add(gate);
    return client;
  }

  leave(gate: Gate): void {
    const { groupId } = gate.queue;
    const client = this.#clients.get(groupId);
    if (!client?.gates.delete(gate) || client.gates.size > 0) return;
    this.#clients.delete(groupId);
    client.close();
  }

  /** Builds a lock report with the next serial number. Only one process leads in an epoch, so this counter orders that epoch's reports. */
  reportOf(partition: Partition, locks: number, wanted: number): LockReport {
    return { partition: keyOf(partition), leaderEpoch: partition.leaderEpoch, serial: ++this.#serial, locks, wanted };
  }
}

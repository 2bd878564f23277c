/** Runs one of health's collectors on a client. */
import type { Access } from '../../src/admin/compacted-log.ts';
import type { Collector } from '../../src/admin/flows/collector.ts';
import { silentLogger } from '../../src/base/environment.ts';
import type { Client } from '../../src/client/index.ts';

export function collectorOn(Kind: new (access: Access) => Collector, client: Client) {
  const collector = new Kind({ client, environment: client.platform.environment, log: silentLogger });
  const components = () => collector.collect(new AbortController().signal);
  return { components, findings: async () => (await components()).flatMap(({ findings }) => findings) };
}

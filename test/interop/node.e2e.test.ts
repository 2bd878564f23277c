/**
 * Tests unmodified Kafka clients for Node against one cluster of real processes. `KAFKA_BOOTSTRAP=host:port` tests another cluster, such as
 * a real Kafka. A test that fails there too does not show a bug in Flotilla.
 */
import { afterAll, beforeAll } from 'vitest';
import { endCluster, startCluster } from './cluster.ts';
import * as kafkajsAdmin from './kafkajs/admin.ts';
import * as kafkajsConsume from './kafkajs/consume.ts';
import * as kafkajsProduce from './kafkajs/produce.ts';
import * as platformaticAdmin from './platformatic/admin.ts';
import * as platformaticConsume from './platformatic/consume.ts';
import * as platformaticProduce from './platformatic/produce.ts';

beforeAll(startCluster, 60_000);
afterAll(endCluster, 60_000);

for (const { adminTests } of [kafkajsAdmin, platformaticAdmin]) adminTests();
for (const { produceTests } of [kafkajsProduce, platformaticProduce]) produceTests();
for (const { consumeTests } of [kafkajsConsume, platformaticConsume]) consumeTests();

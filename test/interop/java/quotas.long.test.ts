/** Kafka's client for Java under quotas. */
import { expect, test } from 'vitest';
import type { Quota } from '../../../src/security/quota.ts';
import { finished } from '../security/outcomes.ts';
import { SecureCluster } from '../security/secure-cluster.ts';

/** Runs `../security/applications/Throttled.java`, checks that it succeeds, and returns its output. */
async function throttled(what: 'bytes' | 'topics', set: Quota['values']): Promise<string> {
  await using cluster = await SecureCluster.start(3600, ['java']);
  const given = await cluster.newUser('throttled', 'SCRAM-SHA-512');
  const { user, topic } = given;
  await cluster.admin.acls.create({
    principal: user,
    operation: 'create',
    resourceType: 'topic',
    resourceName: topic,
    patternType: 'prefixed',
  });
  await cluster.admin.quotas.alter({ user }, { set });
  const { code, out, err } = await finished(cluster.run('throttled java', { ...given, records: '300' }, `over=${what}`));
  expect(code, out + err).toBe(0);
  return out;
}

const figure = (out: string, name: string) => Number(new RegExp(`^${name} (.+)$`, 'm').exec(out)?.[1]);

test('sending and reading 3 MB under quotas of 200 kB/s shows throttle times and no errors', async () => {
  const out = await throttled('bytes', { producer_byte_rate: 200_000, consumer_byte_rate: 200_000 });
  expect(figure(out, 'produce-throttle-time-max')).toBeGreaterThan(0);
  expect(figure(out, 'fetch-throttle-time-max')).toBeGreaterThan(0);
});

test('topic creations over the quota get THROTTLING_QUOTA_EXCEEDED, and succeed when the client retries', async () => {
  const out = await throttled('topics', { controller_mutation_rate: 1 });
  expect(figure(out, 'refused-for-ms')).toBeGreaterThan(0);
  expect(out).toContain('created after waiting');
});

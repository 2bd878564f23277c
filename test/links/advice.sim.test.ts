/** The advice for a stopped mirror depends on the present state, and following it loses no record. The source is a mock. */
import { expect, test } from 'vitest';
import { MirrorLog } from '../../src/features/links/mirrors/mirror-log.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { TOPIC } from './mock-source.ts';
import { LINK, MockWorld } from './mock-world.ts';

const KEEP = `run \`flotilla link failover ${LINK} --topics ${TOPIC}\``;
const OLD_ADVICE = 'Save them first. Delete the topic here, and the link copies it again.';

const CAUSES: Record<string, (world: MockWorld) => unknown> = {
  'a source that was created again': ({ source }) => {
    source.topicId = 'b'.repeat(32);
    source.restore(0);
  },
  'a source that was truncated': ({ source }) => source.restore(0),
  'a reason that an earlier release has stored with its advice': async (world) =>
    new MirrorLog(await world.replica(), crc32c).update({ phase: 'stopped', reason: `The source was truncated. ${OLD_ADVICE}` }),
};

async function stoppedBy(cause: (world: MockWorld) => unknown): Promise<MockWorld> {
  const world = await MockWorld.start();
  world.source.write(['only here']);
  await world.link();
  await cause(world);
  await world.until(({ state }) => state === 'stopped');
  return world;
}

test.each(Object.entries(CAUSES))('after %s, the advised failover keeps the records, and ends all advice', async (_, cause) => {
  await using world = await stoppedBy(cause);
  const { problem } = await world.status();
  expect(problem).toContain(`may have the only copy of its records. To keep the topic as it is, ${KEEP}`);
  expect(problem).not.toMatch(/Delete the topic|copies it again/);
  await world.settle(world.links.failover(LINK, { topics: [TOPIC] }));
  await world.send('newer');
  await world.sim.restartAll();
  expect(await world.read()).toEqual(['0=only here', '1=newer']);
  const status = await world.until(({ state }) => state === 'promoted');
  expect(status).toMatchObject({ problem: undefined, doubt: expect.stringMatching(/^Before it was promoted: The source/) });
  expect(status.doubt).not.toMatch(/\bdelete\b|\bsave\b|failover/i);
});

test.each([
  { 'auto.create.mirror.topics.enable': false },
  { 'auto.create.mirror.topics.filters': `!${TOPIC}` },
  { 'cluster.link.paused': true },
])('a new copy is not offered once the link would make none: %o', async (set) => {
  await using world = await stoppedBy(({ source }) => source.restore(0));
  expect((await world.status()).problem).toMatch(/first save its records with `flotilla consume orders .*`, and only then delete it here/);
  await world.settle(world.links.alter(LINK, { set }));
  const { problem } = await world.status();
  expect(problem).toContain(KEEP);
  expect(problem).not.toMatch(/\bdelete\b/i);
});

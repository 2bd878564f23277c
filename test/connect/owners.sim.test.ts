/** What one team can see and take of another team's connector, and what happens when its owner leaves. */
import { expect, it } from 'vitest';
import { DENIED, READING, SINK, SOURCE, start } from './secured.ts';

const FLOW = ['alice read,write topic:rows', 'alice read group:connect-a-*'];

it("a removed user's idle connectors stop, and continue with a new owner who has the rights", async () => {
  const { cluster, admin, mock, as, grant, create, get, run, fails, send } = await start(...FLOW, 'alice read secret:env:A');
  for (const user of ['alice', 'bob']) await admin.users.set(user, 'a long password');
  const setOwner = (name: string, user: string, by = 'admin') => as(by, (all, call) => all.setOwner(name, user, call));
  await create('a-out', { ...SINK, login: `\${env:A}` });
  for (const name of ['a-one', 'a-two']) await create(name, { ...READING, path: 'hers', login: 'stored' });
  await send('rows', 'before');
  await run('a-out');
  await expect(setOwner('a-out', 'admin', 'alice')).rejects.toThrow('alter cluster');
  await admin.users.remove('alice');
  for (const name of ['a-out', 'a-one']) await fails(name, `flotilla connect set-owner ${name} USER`);
  expect([mock.open, (await get('a-out')).connector.isOwnerRemoved]).toEqual([0, true]);
  await send('rows', 'after');
  await expect(setOwner('a-out', 'alice')).rejects.toMatchObject({ code: 'OWNER_REMOVED' });
  await expect(setOwner('a-out', 'bobb')).rejects.toThrow(/^The cluster knows no user 'bobb'/);
  await expect(setOwner('a-out', 'bob')).rejects.not.toThrow('knows no user');
  for (const resource of ['secret:env:A', 'topic:rows', 'group:connect-a-out']) {
    await expect(setOwner('a-out', 'bob')).rejects.toThrow(`User:bob read ${resource}`);
    await grant(`bob read ${resource}`);
  }
  expect(mock.values).toEqual(['before']);
  for (const name of ['a-out', 'a-two', 'a-one']) expect((await setOwner(name, 'bob')).owner).toBe('User:bob');
  await cluster.until(() => expect(mock.values).toEqual(['before', 'after']));
  await run('a-one', 'a-two');
});

it('a user who may only describe sees no text that may hold a secret', async () => {
  const { cluster, as, create, get } = await start('monitor describe connector:*');
  const url = 'https://hooks.invalid/made-up';
  await create('a-in', { ...READING, url, pin: '4711', 'errors.tolerance': 'all' });
  const offsets = (user: string) => as(user, (all, call) => all.offsets('a-in', call));
  await cluster.until(async () => {
    expect((await get('a-in')).tasks).toMatchObject([{ waiting: `${url}.`, warnings: [url], share: { part: url } }]);
    expect(await offsets('alice')).toEqual([{ partition: { url }, offset: { next: url } }]);
  });
  const seen = [await get('a-in', 'monitor'), await as('monitor', (all, call) => all.list(call)), await offsets('monitor')] as const;
  expect(JSON.stringify(seen)).not.toContain('made-up');
  expect(seen[0].config).toEqual({ ...READING, name: 'a-in', url: '[hidden]', pin: '[hidden]', 'errors.tolerance': 'all' });
  expect(seen[0].tasks).toMatchObject([{ records: 0, waiting: expect.any(String) }]);
  await as('alice', (all, call) => all.setState('a-in', 'STOPPED', call));
  await expect(as('alice', (all, call) => all.alterOffsets('a-in', seen[2], call))).rejects.toThrow('[hidden]');
});

it('a trace shows the place and the reason to all, and the value only to those who may read the topic', async () => {
  const { as, grant, create, get, fails, send } = await start(...FLOW, 'monitor describe connector:*', 'bob alter connector:*');
  await send('rows', { pay: 'confidential' });
  await create('a-out', { ...SINK, transforms: 'c', 'transforms.c.type': 'Cast$Value', 'transforms.c.spec': 'pay:int32' });
  await fails('a-out', 'confidential');
  const restart = () => as('bob', (all, call) => all.restart('a-out', { includeTasks: false, onlyFailed: true }, call));
  for (const view of [await get('a-out', 'monitor'), await get('a-out', 'bob'), await restart()]) {
    expect(JSON.stringify(view)).not.toContain('confidential');
    expect(view.tasks[0]?.trace).toContain("offset 0 of rows-0: The field 'pay' is [hidden], which cannot be cast to int32.");
  }
  await grant('bob read topic:rows');
  expect((await get('a-out', 'bob')).tasks[0]?.trace).toContain('confidential');
});

it("a user who may alter another owner's connector gets neither its passwords, nor its grants, nor its paths", async () => {
  const { as, create } = await start('bob alter connector:*', 'alice read secret:env:A');
  const cases = [
    [{ login: 'stored' }, 'Give the secret'],
    [{ parameters: 'api_key=stored&limit=1' }, 'Give the secret'],
    [{ login: `\${env:A}` }, 'User:bob read secret:env:A'],
    [{ path: 'hers' }, 'User:bob read path:/data/hers'],
  ] as const;
  for (const [keys, refusal] of cases) {
    const config = { ...(await create('a-in', { ...READING, ...keys })).view.config, url: 'his' };
    await expect(as('bob', (all, call) => all.patch('a-in', { url: 'his' }, call))).rejects.toThrow(refusal);
    await expect(as('bob', (all, call) => all.put('a-in', config, call))).rejects.toThrow(refusal);
    expect(await as('bob', (all, call) => all.preview({ config }, call).then(JSON.stringify, String))).toContain(refusal);
  }
});

it("a sink that names another team's group neither shows nor removes its offsets", async () => {
  const { admin, as, grant } = await start();
  await admin.groups.resetOffsets('billing', [{ topic: 'rows-secret', partition: 0, offset: 0 }]);
  await as('bob', (all, call) => all.create('b-out', { ...SINK, 'consumer.override.group.id': 'billing' }, 'STOPPED', call));
  const offsets = (user: string) => as(user, (all, call) => all.offsets('b-out', call));
  await expect(offsets('bob')).rejects.toThrow('describe group:billing');
  await grant('bob read group:billing');
  expect(await offsets('bob')).toEqual([]);
  await expect(as('bob', (all, call) => all.alterOffsets('b-out', undefined, call))).rejects.toThrow('read topic:rows-secret');
  expect(await offsets('admin')).toHaveLength(1);
});

it("a router stays within its owner's topics, and a deleted source's offsets stay with those who may use its topics", async () => {
  const { mock, as, grant, create, run, fails } = await start(...FLOW, 'bob create connector:*');
  mock.insert('t', 1);
  const router = { 'transforms.r.type': 'RegexRouter', 'transforms.r.regex': 'rows', 'transforms.r.replacement': 'rows-secret' };
  await create('a-routed', { ...SOURCE, transforms: 'r', ...router });
  await fails('a-routed', 'write,create topic:rows-secret');
  await create('a-in', SOURCE);
  await run('a-in');
  await as('alice', (all, call) => all.delete('a-in', call));
  const reuse = () => as('bob', (all, call) => all.create('a-in', SOURCE, 'STOPPED', call));
  await expect(reuse()).rejects.toMatchObject(DENIED);
  await grant('bob write topic:rows');
  await reuse();
});

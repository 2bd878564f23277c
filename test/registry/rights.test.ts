import { expect, test } from 'vitest';
import { accessOf, Caller, holder, md5, order } from './caller.ts';

/** The caller has `rights` on subjects that start with `mine`, and may read the registry's settings. A rule forbids `secret-only`. */
async function limited(...rights: string[]) {
  const api = new Caller();
  await api.register('mine', order('shared'));
  await api.register('secret', order('shared'));
  await api.register('secret-only', order('hidden'));
  await api.register('secret-box', holder('Box', 'Order', 'mine'));
  await api.register('mine-box', holder('Box', 'Order', 'secret-only'));
  await api.register(':.secret:mine-elsewhere', order('hidden'));
  await api.ok('PUT /config/mine-alias', { alias: 'secret' });
  await api.ok('PUT /mode/secret', { mode: 'READONLY' });
  const audited: string[] = [];
  const access = accessOf(
    (right, subject) => (subject === undefined ? right === 'read' : subject.startsWith('mine') && rights.includes(right)),
    audited,
  );
  api.access = { ...access, forbids: (subject) => subject === 'secret-only' };
  return { api, audited };
}

test('each endpoint needs its right, whether the subject exists or not', async () => {
  const needs = {
    read: [
      'GET /subjects/S/versions',
      'GET /subjects/S/versions/1',
      'GET /subjects/S/versions/1/schema',
      'GET /subjects/S/metadata',
    ].concat(
      ['GET /subjects/S/versions/1/referencedby', 'POST /subjects/S', 'GET /config/S', 'GET /mode/S'],
      ['POST /compatibility/subjects/S/versions', 'POST /compatibility/subjects/S/versions/1'],
    ),
    register: ['POST /subjects/S/versions'],
    alter: ['DELETE /subjects/S', 'DELETE /subjects/S/versions/1', 'PUT /config/S', 'DELETE /config/S', 'PUT /mode/S', 'DELETE /mode/S'],
  };
  for (const right of Object.keys(needs)) {
    const { api } = await limited(right);
    for (const [needed, lines] of Object.entries(needs)) {
      for (const line of lines) {
        const { status } = await api.send(line.replace('/S', '/mine'), order('shared'));
        expect([right, line, status === 403]).toEqual([right, line, needed !== right]);
        for (const other of ['/secret', '/absent']) expect(await api.code(line.replace('/S', other), order('shared'))).toBe(40301);
      }
    }
  }
});

test("the registry's settings, a forced registration and an imported id need more", async () => {
  const { api } = await limited('read', 'register', 'alter');
  for (const line of ['PUT /config', 'DELETE /config', 'PUT /mode/:.eu:', 'DELETE /contexts/.eu'])
    expect(await api.code(line, {})).toBe(40301);
  await api.ok('PUT /mode/mine-new', { mode: 'IMPORT' });
  expect(await api.code('POST /subjects/mine-new/versions', { ...order('x'), id: 99 })).toBe(40301);
  const producer = await limited('read', 'register');
  expect(await producer.api.code('POST /subjects/mine/versions?force=true', order('other'))).toBe(40301);
});

test('nothing names a hidden subject, or shows its schema', async () => {
  const { api } = await limited('read', 'register', 'alter');
  api.acceptsUnknownProperties = true;
  const guid = md5(order('hidden').schema).toString('hex');
  const statuses = {
    'GET /subjects?deleted=true': 200,
    'GET /contexts': 200,
    'GET /schemas/ids/1?subject=x': 200,
    'GET /schemas/ids/1/subjects': 200,
    'GET /schemas/ids/1/versions': 200,
    'GET /schemas?subjectPrefix=mine-a&aliases=true': 200,
    'GET /schemas/ids/2': 403,
    'GET /schemas/ids/2/schema': 403,
    'GET /schemas/ids/2/versions': 403,
    'GET /schemas/ids/4?format=resolved': 403,
    [`GET /schemas/guids/${guid}`]: 403,
    [`GET /schemas/guids/${guid}/ids`]: 403,
    'GET /subjects/mine-alias/versions/1': 403,
    'DELETE /subjects/mine-alias': 403,
    'GET /subjects/mine-elsewhere/versions/1': 404,
    'DELETE /subjects/mine': 422,
  };
  for (const [line, status] of Object.entries(statuses)) {
    const answer = await api.send(line);
    expect([line, answer]).toEqual([line, { status, body: expect.not.stringMatching(/secret|hidden/) }]);
  }
  expect(await api.ok('GET /subjects/mine/versions/1/referencedby')).toEqual([]);
  expect((await api.ok('GET /schemas')).map(({ subject }: { subject: string }) => subject)).toEqual(['mine', 'mine-box']);
});

test('references need the right to read, also those of references', async () => {
  const { api } = await limited('read', 'register');
  for (const subject of ['secret', 'absent'])
    expect(await api.code('POST /subjects/mine-new/versions', holder('A', 'Order', subject))).toBe(40301);
  const refusal = await api.refused('POST /subjects/mine-new/versions', holder('A', 'Box', 'mine-box'));
  expect(refusal).toEqual({ error_code: 40301, message: expect.not.stringContaining('secret') });
});

test('a decision is audited once, however often the request is decided', async () => {
  const { api, audited } = await limited('read', 'register');
  await api.register('mine-new', holder('A', 'Order', 'mine'));
  await api.code('GET /schemas/ids/2');
  expect(audited).toEqual(['allowed register mine-new', 'allowed read mine', 'denied read secret-only']);
});

test('a reader gets exactly the versions that its schemas refer to, unless a rule forbids their subject', async () => {
  const api = new Caller();
  const inner = await api.register('inner', order('a'));
  const unrelated = await api.register('inner', order('a', 'b?'));
  await api.register('middle', holder('Box', 'Order', 'inner'));
  const outer = holder('Crate', 'Box', 'middle');
  await api.register('mine', outer);
  await api.ok('PUT /config/alias', { alias: 'inner' });
  const audited: string[] = [];
  const reader = accessOf((right, subject) => right === 'read' && subject === 'mine', audited);
  api.access = reader;

  const needed = ['/subjects/middle/versions/1', '/subjects/inner/versions/1?deleted=true', `/schemas/ids/${inner}`];
  for (const path of [...needed, '/subjects/inner/versions/1/schema', '/subjects/mine/versions/1?format=resolved'])
    await api.ok(`GET ${path}`);
  await api.ok('POST /subjects/mine', outer);
  expect(await api.ok('GET /subjects')).toEqual(['mine']);
  expect(audited.filter((line) => line.startsWith('denied'))).toEqual([]);

  const others = ['inner/versions/2', 'inner/versions/latest', 'inner/versions/9', 'inner/versions', 'alias/versions/1'];
  for (const path of [...others.map((other) => `/subjects/${other}`), `/schemas/ids/${unrelated}`])
    expect([path, await api.code(`GET ${path}`)]).toEqual([path, 40301]);
  expect(await api.code('POST /subjects/mine', holder('Box', 'Order', 'inner', 2))).toBe(40301);
  expect((await api.refused('GET /subjects/inner/versions/2')).message).toBe("You may not read the subject 'inner': no right on inner");

  api.access = { ...reader, forbids: (subject) => subject === 'inner' };
  for (const path of needed.slice(1)) expect(await api.code(`GET ${path}`)).toBe(40301);
});

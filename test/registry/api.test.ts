import { describe, expect, test } from 'vitest';
import { Caller, holder, md5, never, order } from './caller.ts';

const uuid = (bytes: Buffer) => bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

describe('registering and reading', () => {
  test('a schema has one id under every subject and in every spelling', async () => {
    const api = new Caller();
    expect(await api.ok('POST /subjects/a/versions', order('x'))).toEqual({ id: 1 });
    expect(await api.register('a', { schema: JSON.stringify(JSON.parse(order('x').schema), null, 2) })).toBe(1);
    expect(await api.register('b', { ...order('x'), schemaType: 'avro', references: null, metadata: null })).toBe(1);
    expect(await api.register('a', order('x', 'y?'))).toBe(2);
    expect(await api.ok('GET /subjects')).toEqual(['a', 'b']);
    expect(await api.ok('GET /subjects/a/versions/')).toEqual([1, 2]);
    const second = { subject: 'a', version: 2, id: 2, schemaType: 'AVRO', ...order('x', 'y?') };
    for (const version of ['2', 'latest', '-1']) expect(await api.ok(`GET /subjects/a/versions/${version}`)).toEqual(second);
    expect(await api.ok('POST /subjects/a', order('x', 'y?'))).toEqual(second);
    expect(await api.ok('GET /schemas/ids/1?fetchMaxId=True')).toEqual({ schemaType: 'AVRO', ...order('x'), maxId: 2 });
    for (const path of ['schemas/ids/1', 'subjects/a/versions/1'])
      expect((await api.send(`GET /${path}/schema`)).body).toBe(order('x').schema);
    expect(await api.ok('GET /schemas/ids/1/subjects')).toEqual(['a', 'b']);
    expect(await api.ok('GET /schemas/ids/1/versions?offset=1')).toEqual([{ subject: 'b', version: 1 }]);
    expect(await api.ok('GET /schemas?subjectPrefix=a&latestOnly=true')).toEqual([second]);
  });

  test('what is missing has a code of its own', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    const cases = {
      'GET /subjects/b/versions': 40401,
      'GET /subjects/b/versions/1': 40401,
      'POST /subjects/b': 40401,
      'GET /subjects/b/metadata': 40401,
      'DELETE /subjects/b': 40401,
      'DELETE /subjects/b/versions/1': 40401,
      'DELETE /config/a': 40401,
      'DELETE /mode/a': 40401,
      'GET /subjects/a/versions/2': 40402,
      'GET /subjects/a/versions/2/referencedby': 40402,
      'DELETE /subjects/a/versions/2': 40402,
      'POST /compatibility/subjects/a/versions/2': 40402,
      'POST /subjects/a': 40403,
      'GET /schemas/ids/2': 40403,
      'GET /schemas/ids/two/versions': 40403,
      'GET /schemas/guids/0/ids': 40403,
      'GET /config/a': 40408,
      'GET /mode/a': 40409,
      'GET /subjects/a/versions/0': 42202,
      'GET /subjects/a/versions/2147483648': 42202,
      'DELETE /subjects/a/versions/first': 42202,
      'GET /associations/subjects/a': 404,
      'PUT /subjects/a': 405,
      'constructor /subjects': 405,
    };
    for (const [line, code] of Object.entries(cases)) expect([line, await api.code(line, order('y'))]).toEqual([line, code]);
  });

  test('the registry tells what it is', async () => {
    const api = new Caller();
    expect(await api.ok('GET /')).toEqual({});
    expect(await api.ok('GET /schemas/types')).toEqual(['AVRO', 'JSON', 'PROTOBUF']);
    expect((await api.ok('GET /v1/metadata/id')).scope.clusters['kafka-cluster']).toBe('cluster-1');
    expect(await api.ok('GET /v1/metadata/version')).toHaveProperty('version');
  });

  test('a client that accepts unknown properties gets GUIDs, which hash what Confluent hashes', async () => {
    const api = new Caller();
    api.acceptsUnknownProperties = true;
    const guid = uuid(md5(order('x').schema));
    expect(await api.ok('POST /subjects/a/versions', order('x'))).toEqual({ id: 1, version: 1, guid, schemaType: 'AVRO', ...order('x') });
    expect(await api.ok('GET /schemas/ids/1?subject=a')).toMatchObject({ subject: 'a', version: 1, guid, ts: 1_000, deleted: false });
    expect(await api.ok(`GET /schemas/guids/${guid.toUpperCase()}`)).toMatchObject({ guid, ...order('x') });
    await api.register(':.eu:a', order('y'));
    await api.register(':.eu:b', order('x'));
    expect(await api.ok(`GET /schemas/guids/${guid}/ids`)).toEqual([
      { context: '.', id: 1 },
      { context: '.eu', id: 2 },
    ]);

    const box = holder('Box', 'Order', 'a');
    const metadata = { properties: { 9: 'b', 10: 'a' }, tags: { 'Box.held': ['Z', 'A'] }, sensitive: ['9'] };
    const ruleSet = { domainRules: [{ name: 'r', type: 'CEL', expr: 'true', disabled: true }] };
    const hashed = `${box.schema}Ordera\0\0\0\x01\x01Box.heldAZ10a9b9\x01rTRANSFORMWRITEREADCELtrue\x01`;
    expect((await api.ok('POST /subjects/box/versions', { ...box, metadata, ruleSet })).guid).toBe(uuid(md5(hashed)));
  });

  test('lists are paged and filtered', async () => {
    const api = new Caller();
    for (const subject of ['b', 'ab', 'aa', ':.eu:ac']) await api.register(subject, order('x'));
    expect(await api.ok('GET /subjects?offset=1&limit=2')).toEqual(['aa', 'ab']);
    expect(await api.ok('GET /subjects?subjectPrefix=a&limit=-1')).toEqual(['aa', 'ab']);
    expect(await api.ok('GET /subjects?subjectPrefix=:*:a')).toEqual([':.eu:ac', 'aa', 'ab']);
    expect(await api.ok('GET /subjects?subjectPrefix=:.:')).toEqual(['aa', 'ab', 'b']);
    expect(await api.ok('GET /schemas?offset=3')).toMatchObject([{ subject: 'b' }]);
    expect(await api.code('GET /subjects?limit=many')).toBe(400);
  });

  test('normalize finds a schema whose attributes are in another order', async () => {
    const api = new Caller();
    const [one, other] = ['"a":1,"b":2', '"b":2,"a":1'].map((more) => ({ schema: `{"type":"fixed","name":"F","size":1,${more}}` }));
    await api.register('a', one!);
    expect(await api.code('POST /subjects/a', other)).toBe(40403);
    expect(await api.ok('POST /subjects/a?normalize=true', other)).toMatchObject({ id: 1 });
    await api.ok('PUT /config', { normalize: true });
    expect(await api.register('b', other!)).toBe(await api.register('c', one!));
  });

  test('find gives the parsed schema and its live versions in the context of the subject', async () => {
    const api = new Caller();
    for (const subject of ['a', 'b', ':.eu:a']) await api.register(subject, order('x'));
    await api.ok('DELETE /subjects/b');
    const found = await api.registry.find({ id: 1 }, 'other', { signal: never });
    expect(found).toMatchObject({ id: 1, parsed: { canonical: order('x').schema }, versions: [{ subject: 'a', version: 1 }] });
    const byGuid = await api.registry.find({ guid: uuid(md5(order('x').schema)) }, ':.eu:z', { signal: never, isFresh: true });
    expect(byGuid?.versions).toEqual([{ subject: ':.eu:a', version: 1 }]);
    expect(await api.registry.find({ id: 1 }, ':.us:a', { signal: never })).toBeUndefined();
  });
});

describe('compatibility', () => {
  // Each change is fine against version 2, except where its name says otherwise.
  const changes = {
    'backward against 2': order('a?', 'b?', 'n', 'z'),
    'forward against 2': order('a?', 'b?'),
    'backward against 1': order('a?', 'b', 'n'),
    'forward against 1': order('b?', 'n'),
  };
  test.each([
    ['NONE', []],
    ['BACKWARD', [0]],
    ['BACKWARD_TRANSITIVE', [0, 2]],
    ['FORWARD', [1]],
    ['FORWARD_TRANSITIVE', [1, 3]],
    ['FULL', [0, 1]],
    ['FULL_TRANSITIVE', [0, 1, 2, 3]],
  ])('%s', async (compatibility, refused) => {
    const api = new Caller();
    await api.register('a', order('a', 'n'));
    await api.register('a', order('a?', 'b?', 'n'));
    expect(await api.ok('PUT /config/a', { compatibility: compatibility.toLowerCase() })).toEqual({ compatibility });
    for (const [at, change] of Object.values(changes).entries()) {
      const is_compatible = !(refused as number[]).includes(at);
      expect(await api.ok('POST /compatibility/subjects/a/versions', change)).toEqual({ is_compatible });
      if (!is_compatible) expect(await api.code('POST /subjects/a/versions', change)).toBe(40901);
    }
  });

  test('a refusal names every difference, its version, and whom it breaks', async () => {
    const api = new Caller();
    await api.register('a', order('old'));
    await api.ok('PUT /config', { compatibility: 'FULL' });
    const refusal = await api.refused('POST /subjects/a/versions', order('x', 'y'));
    expect(Object.keys(refusal)).toEqual(['error_code', 'message']);
    const [first, ...lines] = refusal.message.split('\n');
    expect(first).toContain("'a', whose level is FULL");
    expect(lines).toEqual([
      expect.stringMatching(/^Consumers with the new schema .* version 1 .* at \/fields\/0/),
      expect.stringMatching(/^Consumers with the new schema .* version 1 .* at \/fields\/1/),
      expect.stringMatching(/^Consumers with version 1 .* the new schema .* at \/fields\/0/),
    ]);
    const check = 'POST /compatibility/subjects/a/versions/latest?verbose=true';
    expect(await api.ok(check, order('x', 'y'))).toEqual({ is_compatible: false, messages: lines });
    api.acceptsUnknownProperties = true;
    const { differences } = await api.refused('POST /subjects/a/versions', order('x', 'y'));
    const kind = 'READER_FIELD_MISSING_DEFAULT_VALUE';
    expect(differences).toMatchObject(['backward', 'backward', 'forward'].map((direction) => ({ kind, version: 1, direction })));
    expect((await api.ok(check, order('x', 'y'))).differences).toEqual(differences);
  });

  test('soft-deleted versions do not count, a known schema is not checked, and force skips the check', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    await api.register('a', order('y'), '?force=true');
    expect(await api.register('a', order('x'))).toBe(1);
    expect(await api.ok('POST /compatibility/subjects/a/versions/1', order('x', 'z?'))).toEqual({ is_compatible: true });
    expect(await api.code('POST /subjects/a/versions', order('x', 'z?'))).toBe(40901);
    await api.ok('DELETE /subjects/a/versions/latest');
    expect(await api.register('a', order('x', 'z?'))).toBe(3);
  });

  test('a new subject takes anything that parses', async () => {
    const api = new Caller();
    const check = 'POST /compatibility/subjects/new/versions/latest';
    expect(await api.ok(check, order('x'))).toEqual({ is_compatible: true });
    expect(await api.code(check, { schema: '{' })).toBe(42201);
    expect(await api.ok(`${check}?verbose=true`, { schema: '{' })).toEqual({ is_compatible: false, messages: [expect.any(String)] });
  });

  test('only schemas of one compatibility group are compared', async () => {
    const api = new Caller();
    await api.ok('PUT /config/a', { compatibilityGroup: 'major' });
    const of = (major: number, ...fields: string[]) => ({ ...order(...fields), metadata: { properties: { major } } });
    await api.register('a', of(1, 'x'));
    await api.register('a', of(2, 'y'));
    expect((await api.refused('POST /subjects/a/versions', of(1, 'y'))).message).toContain('version 1');
    expect(await api.ok('GET /subjects/a/metadata?key=major&value=1')).toMatchObject({ version: 1 });
    expect(await api.code('GET /subjects/a/metadata?key=major&value=3')).toBe(40403);
  });
});

describe('deleting', () => {
  test('a version is deleted softly, then permanently', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    await api.register('a', order('x', 'y?'));
    expect(await api.code('DELETE /subjects/a/versions/2?permanent=true')).toBe(40407);
    expect(await api.ok('DELETE /subjects/a/versions/2')).toBe(2);
    expect(await api.code('DELETE /subjects/a/versions/2')).toBe(40406);
    expect(await api.code('GET /subjects/a/versions/2')).toBe(40402);
    expect(await api.code('POST /subjects/a', order('x', 'y?'))).toBe(40403);
    for (const line of ['GET /subjects/a/versions/2', 'POST /subjects/a'])
      expect(await api.ok(`${line}?deleted=true`, order('x', 'y?'))).toMatchObject({ id: 2 });
    expect(await api.ok('GET /schemas/ids/2')).toMatchObject(order('x', 'y?'));
    expect(await api.ok('GET /schemas/ids/2/subjects')).toEqual([]);
    const lists = ['', '?deleted=true', '?deletedOnly=true', '?deletedAsNegative=true'].map((query) =>
      api.ok(`GET /subjects/a/versions${query}`),
    );
    expect(await Promise.all(lists)).toEqual([[1], [1, 2], [2], [1, -2]]);
    expect(await api.ok('DELETE /subjects/a/versions/latest?permanent=true')).toBe(2);
    expect(await api.code('GET /schemas/ids/2')).toBe(40403);
  });

  test('a subject is deleted softly, then permanently with its settings', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    await api.register('a', order('x', 'y?'));
    await api.ok('PUT /config/a', { compatibility: 'FULL' });
    await api.ok('PUT /mode/a', { mode: 'READWRITE' });
    expect(await api.code('DELETE /subjects/a?permanent=true')).toBe(40405);
    expect(await api.ok('DELETE /subjects/a')).toEqual([1, 2]);
    expect(await api.code('DELETE /subjects/a')).toBe(40404);
    expect(await api.code('GET /subjects/a/versions')).toBe(40401);
    expect([await api.ok('GET /subjects'), await api.ok('GET /subjects?deletedOnly=true')]).toEqual([[], ['a']]);
    expect(await api.ok('DELETE /subjects/a?permanent=true')).toEqual([1, 2]);
    expect(await api.ok('GET /subjects?deleted=true')).toEqual([]);
    expect([await api.code('GET /config/a'), await api.code('GET /mode/a')]).toEqual([40408, 40409]);
  });

  test('a soft-deleted schema comes back with its id and a new version', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    await api.ok('DELETE /subjects/a');
    expect(await api.register('a', order('x'))).toBe(1);
    expect(await api.ok('GET /subjects/a/versions?deleted=true')).toEqual([2]);
  });
});

describe('references', () => {
  test('a version that others refer to stays', async () => {
    const api = new Caller();
    await api.register('order', order('x'));
    const box = holder('Box', 'Order', 'order');
    expect(await api.register('box', holder('Box', 'Order', 'order', -1))).toBe(2);
    expect(await api.ok('POST /subjects/box', box)).toMatchObject(box);
    expect(await api.ok('GET /subjects/order/versions/1/referencedby')).toEqual([2]);
    for (const path of ['order', 'order/versions/1']) expect(await api.code(`DELETE /subjects/${path}`)).toBe(42206);
    await api.ok('DELETE /subjects/box');
    expect(await api.ok('GET /subjects/order/versions/1/referencedby')).toEqual([]);
    await api.ok('DELETE /subjects/order');
    expect((await api.refused('DELETE /subjects/order?permanent=true')).message).toContain("version 1 of 'box'");
    expect((await api.refused('POST /subjects/other/versions', box)).message).toContain('which is deleted');
    expect(await api.registry.find({ id: 2 }, 'box', { signal: never })).toBeDefined();
  });

  test('an Avro schema is found with its references written out', async () => {
    const api = new Caller();
    await api.register('order', order('x'));
    await api.register('box', holder('Box', 'Order', 'order'));
    const { schema } = await api.ok('GET /schemas/ids/2?format=resolved');
    expect(schema).toContain('"x"');
    expect(await api.register('box', { schema })).toBe(2);
  });

  test('a reference must exist, and is in the context of its schema', async () => {
    const api = new Caller();
    await api.register('order', order('x'));
    const box = holder('Box', 'Order', 'order');
    expect((await api.refused('POST /subjects/:.eu:box/versions', box)).message).toContain("version 1 of 'order', which does not exist");
    expect(await api.code('POST /subjects/box/versions', { ...box, references: [{ name: 'Order' }] })).toBe(42201);
    await api.register(':.eu:order', order('y'));
    await api.register(':.eu:box', box);
    expect((await api.ok('GET /subjects/:.eu:box/versions/1?referenceFormat=qualified')).references[0].subject).toBe(':.eu:order');
    await api.ok('DELETE /subjects/order');
  });
});

describe('contexts', () => {
  test('each has its own ids, and a path prefix chooses it', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    expect(await api.ok('POST /contexts/.eu/subjects/b/versions', order('y'))).toEqual({ id: 1 });
    expect(await api.ok('GET /contexts')).toEqual(['.', '.eu']);
    expect(await api.ok('GET /contexts?contextPrefix=.e')).toEqual(['.eu']);
    expect(await api.ok('GET /contexts/eu/subjects')).toEqual([':.eu:b']);
    expect(await api.ok('GET /contexts/:.:/subjects')).toEqual(['a']);
    expect(await api.ok('GET /subjects/:.:a/versions')).toEqual([1]);
    for (const path of ['/schemas/ids/1', '/schemas/ids/1?subject=unknown']) expect(await api.ok(`GET ${path}`)).toMatchObject(order('x'));
    const inEurope = ['/contexts/.eu/schemas/ids/1', '/schemas/ids/1?subject=:.eu:', '/schemas/ids/1?subject=b', '/subjects/b/versions/1'];
    for (const path of inEurope) expect(await api.ok(`GET ${path}`)).toMatchObject(order('y'));
    expect(await api.ok('POST /subjects/b', order('y'))).toMatchObject({ subject: ':.eu:b' });
  });

  test('only an empty one can be deleted', async () => {
    const api = new Caller();
    await api.register(':.eu:a', order('x'));
    await api.ok('DELETE /contexts/.eu/subjects/a');
    expect(await api.code('DELETE /contexts/.eu')).toBe(42211);
    await api.ok('DELETE /subjects/:.eu:a?permanent=true');
    expect(await api.send('DELETE /contexts/:.eu:')).toEqual({ status: 204, body: '' });
    expect(await api.ok('GET /contexts')).toEqual(['.']);
  });
});

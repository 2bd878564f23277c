import { describe, expect, test } from 'vitest';
import { Caller, order } from './caller.ts';

describe('configuration', () => {
  test('each field comes from the nearest scope', async () => {
    const api = new Caller();
    const levelOf = async (scope: string) => (await api.ok(`GET /config/${scope}?defaultToGlobal=true`)).compatibilityLevel;
    expect(await api.ok('GET /config')).toEqual({ compatibilityLevel: 'BACKWARD' });
    await api.ok('PUT /config/:.__GLOBAL:', { compatibility: 'NONE' });
    await api.ok('PUT /config', { compatibility: 'FULL' });
    await api.ok('PUT /contexts/.eu/config', { compatibility: 'FORWARD' });
    await api.ok('PUT /config/a', { normalize: true });
    expect(await Promise.all(['a', ':.:', ':.eu:a', ':.us:a'].map(levelOf))).toEqual(['FULL', 'FULL', 'FORWARD', 'NONE']);
    expect(await api.ok('GET /config/a')).toEqual({ normalize: true, compatibilityLevel: 'FULL' });
    expect(await api.ok('DELETE /config')).toEqual({ compatibilityLevel: 'FULL' });
    expect(await levelOf('a')).toBe('NONE');
  });

  test('an update keeps what it leaves out, and removes what is null', async () => {
    const api = new Caller();
    await api.ok('PUT /config/a', { compatibility: 'FULL', normalize: true, compatibilityPolicy: 'lenient' });
    expect(await api.ok('PUT /config/a', { normalize: null })).toEqual({ compatibility: 'FULL', compatibilityPolicy: 'LENIENT' });
    await api.ok('DELETE /config/a');
    expect(await api.code('GET /config/a')).toBe(40408);
    for (const body of [{ compatibility: 'SOME' }, { compatibilityLevel: 'FULL' }, { compatibilityPolicy: 'LOGICAL' }])
      expect(await api.code('PUT /config', body)).toBe(42203);
  });

  test('an alias stands for its subject', async () => {
    const api = new Caller();
    await api.ok('PUT /config/short', { alias: 'long' });
    await api.register('short', order('x'));
    expect(await api.ok('GET /subjects')).toEqual(['long']);
    expect(await api.ok('GET /subjects/short/versions/1')).toMatchObject({ subject: 'long' });
    expect(await api.ok('POST /compatibility/subjects/short/versions', order('y'))).toEqual({ is_compatible: false });
    expect(await api.ok('GET /schemas?aliases=true&subjectPrefix=sh')).toMatchObject([{ subject: 'long', aliases: ['short'] }]);
  });
});

describe('metadata and rules', () => {
  const rule = (name: string, more = {}) => ({
    name,
    kind: 'CONDITION',
    mode: 'WRITE',
    type: 'CEL',
    expr: 'true',
    disabled: false,
    ...more,
  });

  test('they are part of a schema, and the next version inherits them', async () => {
    const api = new Caller();
    const terms = { metadata: { properties: { owner: 'ann' } }, ruleSet: { domainRules: [rule('r')] } };
    await api.register('a', order('x'));
    expect(await api.ok('POST /subjects/a/versions', terms)).toMatchObject({ id: 2, version: 2, ...order('x'), ...terms });
    expect(await api.ok('POST /subjects/a/versions', order('x', 'y?'))).toMatchObject({ id: 3, ...terms });
    expect(await api.register('a', order('x', 'y?'))).toBe(3);
    expect(await api.ok('POST /subjects/a', order('x', 'y?'))).toMatchObject({ id: 3, ...terms });
    expect(await api.ok('GET /schemas?ruleType=CEL')).toHaveLength(2);
  });

  test('defaults go under them, and overrides over them', async () => {
    const api = new Caller();
    await api.ok('PUT /config', {
      defaultMetadata: { properties: { a: 'default', b: 'default' } },
      overrideMetadata: { properties: { c: 'override' } },
      defaultRuleSet: { domainRules: [rule('first'), rule('own')] },
      overrideRuleSet: { domainRules: [rule('last')] },
    });
    const own = rule('own', { expr: 'false' });
    const body = { ...order('x'), metadata: { properties: { b: 'own', c: 'own' } }, ruleSet: { domainRules: [own] } };
    expect(await api.ok('POST /subjects/a/versions', body)).toMatchObject({
      metadata: { properties: { a: 'default', b: 'own', c: 'override' } },
      ruleSet: { domainRules: [rule('first'), own, rule('last')] },
    });
    expect(await api.register('a', body)).toBe(1);
  });

  test('a version number in the request must be the next, and goes into the metadata', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    await api.register('a', order('x', 'y?'));
    expect(await api.code('POST /subjects/a/versions', { ...order('x'), version: 4 })).toBe(42201);
    const third = { id: 3, version: 3, metadata: { properties: { 'confluent:version': '3' } } };
    for (const version of [3, 3, -1]) expect(await api.ok('POST /subjects/a/versions', { ...order('x'), version })).toMatchObject(third);
    expect((await api.ok('POST /subjects/a/versions', order('x', 'z?'))).metadata.properties).toEqual({ 'confluent:version': '4' });
    expect(await api.register('a', order('x', 'z?'))).toBe(4);
  });

  test.each([
    { domainRules: [rule('r'), rule('r')] },
    { domainRules: [rule('no spaces')] },
    { domainRules: [rule('r', { type: null })] },
    { domainRules: [rule('r', { kind: 'WISH' })] },
    { domainRules: [rule('r', { onFailure: 'ERROR,NONE' })] },
    { migrationRules: [rule('r')] },
    { enableAt: 'NOON' },
  ])('an invalid rule set is refused: %j', async (ruleSet) => {
    const api = new Caller();
    expect(await api.code('POST /subjects/a/versions', { ...order('x'), ruleSet })).toBe(42210);
    expect(await api.code('PUT /config', { defaultRuleSet: ruleSet })).toBe(42210);
  });
});

describe('modes', () => {
  test('READONLY refuses changes, and still knows what is registered', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    expect(await api.ok('GET /mode')).toEqual({ mode: 'READWRITE' });
    expect(await api.ok('PUT /mode', { mode: 'readonly' })).toEqual({ mode: 'READONLY' });
    expect(await api.ok('GET /mode/a?defaultToGlobal=true')).toEqual({ mode: 'READONLY' });
    for (const line of [
      'POST /subjects/a/versions',
      'DELETE /subjects/a',
      'DELETE /subjects/a/versions/1',
      'PUT /config/a',
      'DELETE /config',
    ])
      expect(await api.code(line, order('x', 'y?'))).toBe(42205);
    expect(await api.register('a', order('x'))).toBe(1);
    await api.ok('PUT /mode/a', { mode: 'READWRITE' });
    await api.register('a', order('x', 'y?'));
    await api.ok('PUT /mode', { mode: 'READONLY_OVERRIDE' });
    expect(await api.code('DELETE /subjects/a')).toBe(42205);
    expect(await api.ok('DELETE /mode?recursive=true')).toEqual({ mode: 'READONLY_OVERRIDE' });
    expect(await api.code('GET /mode/a')).toBe(40409);
    for (const body of [{ mode: 'OFF' }, { mode: 'FORWARD' }, {}]) expect(await api.code('PUT /mode', body)).toBe(42204);
  });

  test('IMPORT takes ids, versions and texts as they are given', async () => {
    const api = new Caller();
    const post = 'POST /subjects/a/versions';
    expect(await api.code(post, { ...order('x'), id: 7 })).toBe(42205);
    await api.ok('PUT /mode/a', { mode: 'IMPORT' });
    expect(await api.code(post, order('x'))).toBe(42205);
    const spaced = { schema: ` ${order('x').schema}`, id: 70, version: 5 };
    for (const _ of ['first', 'again']) expect(await api.ok(post, spaced)).toEqual({ id: 70 });
    await api.ok(post, { ...order('y'), id: 7, version: 2 });
    expect(await api.ok('GET /subjects/a/versions/latest')).toMatchObject(spaced);
    expect(await api.code(post, { ...order('z'), id: 70, version: 6 })).toBe(42205);
    expect(await api.code(post, { ...order('z'), id: 71, version: 5 })).toBe(42207);
    expect(await api.ok('DELETE /mode/a')).toEqual({ mode: 'IMPORT' });
    expect(await api.register('a', order('x', 'z?'))).toBe(71);
    expect(await api.ok('GET /subjects/a/versions')).toEqual([2, 5, 6]);
  });

  test('IMPORT needs an empty scope or force, and removes what is soft-deleted', async () => {
    const api = new Caller();
    await api.register('a', order('x'));
    await api.register('b', order('y'));
    expect(await api.code('PUT /mode', { mode: 'IMPORT' })).toBe(42205);
    await api.ok('PUT /mode/b?force=true', { mode: 'IMPORT' });
    await api.ok('DELETE /subjects/a');
    await api.ok('PUT /mode/a', { mode: 'IMPORT' });
    expect(await api.ok('GET /subjects?deleted=true')).toEqual(['b']);
    await api.register('a', { ...order('z'), id: 2 ** 31 - 1 });
    expect((await api.refused('POST /subjects/c/versions', order('c'))).message).toContain('no more ids');
  });
});

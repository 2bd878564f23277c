import type { GivenConfig } from 'flotilla/connect/testing';
import { describe, expect, it } from 'vitest';
import { salesforceEventSource, salesforceQuerySource } from '../../../connectors/salesforce/index.ts';
import { describeSourceFaults } from '../faults.ts';
import { startConnect } from '../kit.ts';
import { ACCOUNT_CHANGE, ACCOUNT_CHANGES, headerOf } from './mock.ts';
import { PLAIN, QUICK, startMock, withSalesforceMock } from './subjects.ts';

const { eventSource, querySource } = withSalesforceMock();

describeSourceFaults(eventSource);
describeSourceFaults(querySource);

async function start(own: (port: number) => GivenConfig) {
  const mock = await startMock();
  const kit = await startConnect({ plugins: [salesforceEventSource, salesforceQuerySource] });
  const config = { ...mock.configAt(), 'kafka.topic': 't', ...PLAIN, ...own(mock.port) };
  const rows = async () => (await kit.values('t')).map((value) => JSON.parse(value ?? ''));
  return {
    ...kit,
    mock,
    config,
    rows,
    warns: (text: RegExp) => kit.until(async () => expect((await kit.task())?.warnings).toEqual([expect.stringMatching(text)])),
    /** Stops the connector, and takes the org out of its offset. */
    async forgetOrg() {
      await kit.setState('STOPPED');
      const offsets = JSON.parse(JSON.stringify(await kit.connect.offsets('c'), (key, value) => (key === 'org' ? undefined : value)));
      await kit.connect.ask((all, call) => all.alterOffsets('c', offsets, call));
    },
    create: (more: GivenConfig = {}) => kit.connect.create('c', { ...config, ...more }),
    has: (names: readonly string[]) => kit.until(async () => expect((await rows()).map(({ Name }) => Name)).toEqual(names)),
  };
}

describe('the event source', () => {
  const startEvents = async () => {
    const scene = await start((port) => ({
      'connector.class': 'salesforce-event-source',
      'salesforce.cdc.channel': 'AccountChangeEvent',
      'salesforce.pubsub.url': `http://127.0.0.1:${port}`,
    }));
    const change = (Name: unknown, header: object = {}, Description: string | null = null) =>
      scene.mock.events.publish(ACCOUNT_CHANGES, ACCOUNT_CHANGE, [
        { ChangeEventHeader: headerOf('UPDATE', '001A', header), Name, Description },
      ]);
    return { ...scene, change, subscribed: () => scene.until(() => scene.mock.events.subscribers === 1) };
  };

  it('begins with new events, and names the changed fields', async () => {
    const { create, change, subscribed, has, rows } = await startEvents();
    change('old');
    await create();
    await subscribed();
    change('new', { changedFields: ['0x0A', '2-0x02'], nulledFields: ['2-0x01'] });
    await has(['new']);
    const changedFields = ['Name', 'LastModifiedDate', 'BillingAddress.City'];
    expect(await rows()).toMatchObject([
      { ChangeEventHeader: { changeType: 'UPDATE', changedFields, nulledFields: ['BillingAddress.Street'] } },
    ]);
  });

  it('keeps its place in a quiet channel, and logs in again when its session ends', async () => {
    const { create, change, subscribed, has, mock, until, connect, setState } = await startEvents();
    await create();
    await subscribed();
    mock.events.keepAlive();
    await until(async () => expect(await connect.offsets('c')).toMatchObject([{ offset: { replayId: expect.any(String) } }]));
    await setState('STOPPED');
    await until(() => mock.events.subscribers === 0);
    change('while stopped');
    await setState('RUNNING');
    await has(['while stopped']);
    mock.endSessions();
    change('later');
    await has(['while stopped', 'later']);
  });

  it.each(['all', 'fail'])('does not stay silent if its place has expired, with the behaviour %s', async (behaviour) => {
    const { create, change, has, mock, connect, setState, until, warns } = await startEvents();
    change('first');
    await create({ 'salesforce.initial.start': 'all', ...(behaviour === 'all' && { 'invalid.replay.id.behaviour': behaviour }) });
    await has(['first']);
    await setState('STOPPED');
    await until(() => mock.events.subscribers === 0);
    mock.events.expire(ACCOUNT_CHANGES);
    change('kept');
    await setState('RUNNING');
    if (behaviour === 'all') await has(['first', 'kept']).then(() => warns(/had expired/));
    else expect(await connect.failure('c')).toContain('keeps events for three days');
  });

  const ALL = { 'salesforce.initial.start': 'all' };

  it('gives each record of a merged event its own key', async () => {
    const { create, change, has, cluster, rows } = await startEvents();
    const recordIds = Array.from({ length: 450 }, (_, at) => `001${at}`);
    change('Acme', { recordIds });
    await create(ALL);
    await has(recordIds.map(() => 'Acme'));
    expect((await cluster.records('t')).map(({ key }) => key)).toEqual(recordIds);
    expect((await rows()).flatMap((row) => row.ChangeEventHeader.recordIds)).toEqual(recordIds);
  });

  it("keeps the parts of a person's name", async () => {
    const { create, change, until, rows } = await startEvents();
    change({ FirstName: null, LastName: 'Lee' }, { changedFields: ['1-0x02'] });
    await create(ALL);
    const row = { Name: null, NameParts: { LastName: 'Lee' }, ChangeEventHeader: { changedFields: ['NameParts.LastName'] } };
    await until(async () => expect(await rows()).toMatchObject([row]));
  });

  const DIFF = `--- \n+++ ${'0'.repeat(64)}\n@@ -2,1 +2,1 @@\n-old\n+new`;
  const DIFFERS = { changedFields: ['0x10'], diffFields: ['0x10'] };

  it('replaces a diff with the whole text, and warns if the record is gone', async () => {
    const { create, change, mock, rows, warns, has } = await startEvents();
    const Description = `${'x'.repeat(1_000)}\nnew`;
    const recordIds = [...mock.save([{ Description }, { Description: null }]), '001999999999999AAA'];
    change('a', { ...DIFFERS, recordIds }, DIFF);
    await create(ALL);
    await has(['a', 'a', 'a']);
    expect(await rows()).toMatchObject([
      { Description, ChangeEventHeader: { changedFields: ['Description'], diffFields: [] } },
      { Description: null, ChangeEventHeader: { nulledFields: ['Description'], diffFields: [] } },
      { Description: null, ChangeEventHeader: { changedFields: [], diffFields: ['Description'] } },
    ]);
    await warns(/: 1\. .*Description in Account 001999999999999AAA was not found/);
  });

  it('keeps a diff if it is told to', async () => {
    const { create, change, rows, has } = await startEvents();
    change('a', DIFFERS, DIFF);
    await create({ ...ALL, 'salesforce.cdc.long.text': 'diff' });
    await has(['a']);
    expect(await rows()).toMatchObject([{ Description: DIFF, ChangeEventHeader: { diffFields: ['Description'] } }]);
  });

  it('counts gaps, overflows and wildcards in its status, also over a crash', async () => {
    const { create, change, warns, connect, losses } = await startEvents();
    change(null, { changeType: 'GAP_UPDATE', recordIds: ['001A', '001B'] });
    await create(ALL);
    await warns(/: 2\. .*GAP_UPDATE of Account 001B/);
    await connect.crash();
    change(null, { changeType: 'GAP_OVERFLOW', recordIds: ['000000000000000AAA'] });
    await warns(/: 3\. .*more records of Account/);
    change(null, { recordIds: ['001*'] });
    await warns(/: 4\. .*all records of Account/);
    await losses('lost records in 4 gaps');
  });

  it('misses no new event if it stops before it has a replay id', async () => {
    const { create, change, subscribed, has, mock, until, setState, connect } = await startEvents();
    for (let count = 0; count < 150; count++) change('old', { commitTimestamp: mock.nowMs - 1 });
    await create();
    await subscribed();
    await setState('STOPPED');
    await until(() => mock.events.subscribers === 0);
    const offsets = await connect.offsets('c');
    await connect.ask((all, call) => all.alterOffsets('c', offsets, call));
    change('new', { commitTimestamp: mock.nowMs });
    await setState('RUNNING');
    await has(['new']);
  });

  it('goes on from an offset that names no org', async () => {
    const { create, change, has, forgetOrg, setState } = await startEvents();
    change('a');
    await create(ALL);
    await has(['a']);
    await forgetOrg();
    change('b');
    await setState('RUNNING');
    await has(['a', 'b']);
  });

  it('warns of an object that is not selected, until an event comes', async () => {
    const { create, change, mock, warns, connect, config, until, task } = await startEvents();
    mock.isSelected = false;
    expect((await connect.validate(config)).warnings).toMatchObject([{ key: 'salesforce.cdc.channel' }]);
    await create(ALL);
    await warns(/No object is selected for AccountChangeEvent/);
    change('a');
    await until(async () => (await task())?.warnings === undefined);
  });

  it('validation tries each kind of login, and the channel', async () => {
    const { problems, config, mock } = await startEvents();
    const password = { ...config, 'salesforce.username': 'ann', 'salesforce.password': 'a&b+' };
    expect(await problems({ ...password, 'salesforce.password.token': 'TOKEN' })).toBe('');
    expect(await problems(password)).toMatch(/^salesforce\.password: .*invalid_grant/);
    const key = String(mock.key.privateKey.export({ type: 'pkcs8', format: 'pem' }));
    expect(await problems({ ...config, 'salesforce.username': 'ann', 'salesforce.jwt.private.key': key })).toBe('');
    expect(await problems({ ...config, 'salesforce.consumer.key': 'other' })).toMatch(/^salesforce\.consumer\.key: /);
    expect(await problems({ ...config, 'salesforce.cdc.channel': 'LeadChangeEvent' })).toMatch(/^salesforce\.cdc\.channel: .*NOT_FOUND/);
  });
});

describe('the query source', () => {
  const startQuery = () => start(() => ({ 'connector.class': 'salesforce-query-source', ...QUICK }));

  it('reads pages within one second once, through an expired cursor, a used allowance and an expired session', async () => {
    const { create, mock, has, until, task, cluster } = await startQuery();
    const names = Array.from({ length: 700 }, (_, at) => String(at));
    mock.save(names.map((Name) => ({ Name })));
    mock.pageErrors.push([400, 'INVALID_QUERY_LOCATOR'], [403, 'REQUEST_LIMIT_EXCEEDED']);
    await create();
    await until(async () => expect((await task())?.waiting).toContain('REQUEST_LIMIT_EXCEEDED'));
    mock.tokens.clear();
    await cluster.clock.advance('10m');
    await has(names);
  });

  it('waits for salesforce.delay.ms, so that it finds a record that commits late', async () => {
    const { create, mock, has } = await startQuery();
    const [, late = ''] = mock.save([{ Name: 'first' }]).concat(mock.save([{ Name: 'late' }]), mock.save([{ Name: 'young' }]));
    const row = mock.accounts.get(late) ?? {};
    mock.accounts.delete(late);
    await create({ 'salesforce.delay.ms': 2_000 });
    await has(['first']);
    mock.accounts.set(late, row);
    mock.nowMs += 2_000;
    await has(['first', 'late', 'young']);
  });

  it('reads new fields of each type, also more than fit into a URL', async () => {
    const { create, mock, has, rows } = await startQuery();
    const [Id] = mock.save([{ Name: 'a' }]);
    await create();
    await has(['a']);
    Object.assign(mock.fields, { Day__c: 'date', At__c: 'time', Total__c: 'currency', Count__c: 'int' });
    for (let field = 0; field < 500; field++) mock.fields[`A_field_with_a_long_name_for_the_url_${field}__c`] = 'string';
    mock.save([{ Id, Day__c: '1969-12-31', At__c: '00:00:01.500Z', Total__c: 0.1, Count__c: 7 }]);
    await has(['a', 'a']);
    const [, row] = await rows();
    expect(row).toMatchObject({ Day__c: -1, At__c: 1_500, Total__c: 0.1, Count__c: 7, SystemModstamp: Date.UTC(2026, 0, 1, 0, 0, 1) });
    expect(Object.keys(row)).toHaveLength(509);
  });

  it.each(['QUERY_TIMEOUT', 'OPERATION_TOO_LARGE'])('reads each record once, in shorter spans, after %s', async (errorCode) => {
    const { create, mock, has } = await startQuery();
    const names = Array.from({ length: 40 }, (_, at) => String(at));
    for (const Name of names) mock.save([{ Name }]);
    mock.queryLimit = { rows: 3, errorCode };
    await create();
    await has(names);
  });

  it('says what to do if a single second is too much', async () => {
    const { create, mock, until, task } = await startQuery();
    mock.save([{ Name: 'a' }, { Name: 'b' }]);
    mock.queryLimit.rows = 1;
    await create();
    await until(async () => expect((await task())?.waiting).toContain('Read fewer fields with salesforce.fields'));
  });

  it('goes on from an offset that names no org, and notices another org while it runs', async () => {
    const { create, mock, has, forgetOrg, setState, connect } = await startQuery();
    mock.save([{ Name: 'a' }]);
    await create();
    await has(['a']);
    await forgetOrg();
    mock.save([{ Name: 'b' }]);
    await setState('RUNNING');
    await has(['a', 'b']);
    mock.orgId = '00D000000000002AAA';
    mock.endSessions();
    expect(await connect.failure('c')).toContain('is now the org 00D000000000002AAA');
  });

  it('validation names a missing object or field', async () => {
    const { problems, config } = await startQuery();
    expect(await problems({ ...config, 'salesforce.object': 'Acount' })).toMatch(/^salesforce\.object: .*NOT_FOUND/);
    expect(await problems({ ...config, 'salesforce.fields': 'name,Nme' })).toMatch(/^salesforce\.fields: .*no field Nme/);
  });
});

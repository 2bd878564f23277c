/** The rights around workers, in each protocol: ACLs on connectors, and the reserved names. */
import { describe, expect, test } from 'vitest';
import { ErrorCodes } from '../../../src/base/errors.ts';
import { callerView } from '../../../src/http/api/local-broker.ts';
import { consumerGroupDescribe } from '../../../src/kafka/api/consumer-group-describe.ts';
import { createAcls } from '../../../src/kafka/api/create-acls.ts';
import { deleteAcls } from '../../../src/kafka/api/delete-acls.ts';
import { describeAcls } from '../../../src/kafka/api/describe-acls.ts';
import { describeGroups } from '../../../src/kafka/api/describe-groups.ts';
import { metadata } from '../../../src/kafka/api/metadata.ts';
import { asBob, BOB, GuardedCluster, textOfResponse } from './guarded-cluster.ts';

const ORDERS = { principal: 'User:alice', resourceType: 'connector', resourceName: 'orders' } as const;

describe('an ACL on a connector', () => {
  test('is stored, checked, listed and deleted with the SDK', async () => {
    await using guarded = await GuardedCluster.open();
    const { acls } = (await guarded.client({ sasl: BOB })).admin;
    await guarded.settle(acls.create({ ...ORDERS, operation: 'alter' }));
    const checks = (['alter', 'describe', 'create', 'delete'] as const).map((operation) => acls.check({ ...ORDERS, operation }));
    expect((await guarded.settle(Promise.all(checks))).map(({ allowed }) => allowed)).toEqual([true, true, false, false]);
    const stored = [{ ...ORDERS, operation: 'alter', host: '*', patternType: 'literal', permission: 'allow' }];
    expect(await guarded.settle(acls.list())).toEqual(stored);
    expect(await guarded.settle(acls.delete({ resourceType: 'connector' }))).toEqual(stored);
  });

  test("cannot be listed, deleted or created with Kafka's protocol", async () => {
    await using guarded = await GuardedCluster.open();
    await guarded.grant('alter connector orders', 'read topic orders');
    const kafka = await guarded.logIn(BOB);
    const any = { resourceTypeFilter: 1, resourceNameFilter: null, patternTypeFilter: 1, principalFilter: null, hostFilter: null };
    const filter = { ...any, operation: 1, permissionType: 1 };
    expect((await kafka.ask(describeAcls, 3, filter)).resources).toMatchObject([{ resourceType: 2 }]);
    const { filterResults } = await kafka.ask(deleteAcls, 3, { filters: [filter, { ...filter, resourceTypeFilter: 8 }] });
    expect(filterResults.map(({ matchingAcls }) => matchingAcls.length)).toEqual([1, 0]);
    const rule = { resourceName: 'x', resourcePatternType: 3, principal: 'User:alice', host: '*', operation: 2, permissionType: 3 };
    const { results } = await kafka.ask(createAcls, 3, { creations: [8, -128].map((resourceType) => ({ ...rule, resourceType })) });
    expect(results).toMatchObject([{ errorCode: ErrorCodes.INVALID_REQUEST.code }, { errorCode: ErrorCodes.INVALID_REQUEST.code }]);
    expect([...guarded.served.broker.metadata.image.security.acls.values()]).toMatchObject([ORDERS]);
  });
});

describe('a reserved name', () => {
  const EVERYTHING = ['all cluster', 'all topic *', 'all group *', 'all transactional-id *', 'all topic __*'];
  const NAME = '__flotilla_x';

  test('is refused and hidden in every protocol, whatever broad rights the caller has', async () => {
    await using guarded = await GuardedCluster.open();
    const topic = await guarded.topic(NAME);
    await guarded.topic('__other');
    await guarded.commit(NAME, topic);
    await guarded.grant(...EVERYTHING);
    const client = await guarded.client();
    const { admin } = client;
    const refused = (work: Promise<unknown>, type: string) =>
      expect(guarded.settle(work)).rejects.toMatchObject({ code: `${type}_AUTHORIZATION_FAILED` });
    await refused(admin.createTopic({ name: '__flotilla_new' }), 'TOPIC');
    await refused(admin.deleteTopic(NAME), 'TOPIC');
    await refused(client.producer().send(NAME, { value: 'v' }), 'TOPIC');
    await refused(
      client
        .consumer({ topics: [NAME] })
        [Symbol.asyncIterator]()
        .next(),
      'TOPIC',
    );
    await refused(admin.schemas.register(`${NAME}-value`, { schema: '"long"' }), 'TOPIC');
    await refused(client.shareTasks({ group: NAME }, async () => {}).ended, 'GROUP');
    await refused(
      client.producer({ transactionalId: NAME }).transaction((tx) => tx.send('__other', { value: 'v' })),
      'TRANSACTIONAL_ID',
    );
    const check = admin.acls.check({ principal: 'alice', operation: 'create', resourceType: 'topic', resourceName: NAME });
    expect(await guarded.settle(check)).toMatchObject({ allowed: false });
    await expect(guarded.settle(admin.groups.describe(NAME))).rejects.toThrow(
      'Only a rule whose own name begins with __flotilla_ grants it.',
    );

    const matching = client.subscribe(/^__(other|flotilla)/, { group: 'g' });
    await guarded.until(() => matching.partitions.length > 0);
    expect(matching.partitions).toMatchObject([{ topic: '__other' }]);
    const lists = await guarded.settle(Promise.all([admin.listTopics(), admin.groups.list(), admin.clusterHealth()]));
    const all = await guarded.kafka.ask(metadata, 12, { topics: null });
    expect(textOfResponse([lists, all])).toContain('__other');
    expect(textOfResponse([lists, all])).not.toContain(NAME);
    const { groups } = await guarded.kafka.ask(describeGroups, 5, { groups: [NAME] });
    expect(groups).toMatchObject([{ errorCode: ErrorCodes.GROUP_AUTHORIZATION_FAILED.code }]);
    const http = callerView(guarded.served, { ...asBob.caller, principal: 'User:alice' });
    expect([http.mayProduce(NAME), http.may('fetch', NAME), http.may('delete-topic', NAME)]).toEqual([false, false, false]);
  });

  test("is granted by a rule that names it, and Kafka's clients can describe the workers' group", async () => {
    await using guarded = await GuardedCluster.open();
    await guarded.grant('all topic __flotilla_*', `read group ${NAME}`);
    const client = await guarded.client();
    await guarded.settle(client.admin.createTopic({ name: NAME }));
    const group = client.shareTasks({ group: NAME, clientId: 'http://worker:8083' }, async () => {});
    group.setTasks(['t'], 0);
    await guarded.until(() => group.holds('t'));
    // As in Kafka, DescribeGroups knows only classic groups.
    expect((await guarded.kafka.ask(describeGroups, 5, { groups: [NAME] })).groups).toMatchObject([{ errorCode: 0, members: [] }]);
    const { groups } = await guarded.kafka.ask(consumerGroupDescribe, 0, { groupIds: [NAME], includeAuthorizedOperations: false });
    expect(groups).toMatchObject([{ errorCode: 0, groupState: 'Stable', members: [{ clientId: 'http://worker:8083' }] }]);
  });
});

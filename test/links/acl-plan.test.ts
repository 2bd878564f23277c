/** Which rules a link copies, also of those that only Apache Kafka stores. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseAclFilters } from '../../src/broker/config/acl-filters.ts';
import { MAX_TOTALS } from '../../src/controller/security.ts';
import { planAcls } from '../../src/features/links/controller/acl-plan.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import type { MetadataImage } from '../../src/metadata/image.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { type Acl, aclKey, aclOperations, CLUSTER_NAME, type StoredAcl } from '../../src/security/acl.ts';
import { Authorizer } from '../../src/security/authorizer.ts';
import { aclOf } from '../broker/access/guarded-cluster.ts';
import { SEED } from '../seeds.ts';

const link = { name: 'old', sourceClusterId: 'kafka', isSwitched: false, configs: new Map() };
const after = (image: MetadataImage, records: readonly MetadataRecord[]) => applyRecords(image, image.index + 1, records).image;
const plan = (image: MetadataImage, source: readonly Acl[]) => planAcls({ image, link, mayAllowWithoutAcl: false }, source);

const rule: fc.Arbitrary<Acl> = fc
  .record({
    on: fc.constantFrom('cluster', 'topic *', 'topic or*', 'topic orders', 'topic __flotilla_*', 'group orders'),
    operation: fc.constantFrom('all', 'read', 'describe', 'alter', 'create'),
    permission: fc.constantFrom('allow', 'allow', 'deny'),
    principal: fc.constantFrom('User:alice', 'User:*', 'Group:ops'),
    host: fc.constantFrom('*', '*', 'app.example.com'),
  })
  .map(({ on, ...fields }) => ({ ...aclOf(`read ${on}`), ...fields }));

const resources = [
  ['cluster', CLUSTER_NAME],
  ['topic', 'orders'],
  ['topic', 'origins'],
  ['topic', '__flotilla_configs'],
  ['group', 'orders'],
] as const;
const requests = resources.flatMap(([resourceType, resourceName]) =>
  aclOperations.map((operation) => ({ principal: 'User:alice', groups: ['ops'], host: '10.0.0.1', operation, resourceType, resourceName })),
);

function allowed(acls: Iterable<Acl>): boolean[] {
  const confirmed = Array.from(acls, (acl) => ({ ...acl, isConfirmed: true as const }));
  const authorizer = new Authorizer({ superUsers: new Set(), allowsWithoutAcl: false }, confirmed);
  return requests.map((request) => authorizer.decide(request).allowed);
}

test('at no step may a user do what the source has allowed neither before nor now, or administer the cluster', async () => {
  const property = fc.property(fc.array(rule, { maxLength: 8 }), fc.array(rule, { maxLength: 8 }), (first, second) => {
    const was = allowed(first);
    const is = allowed(second);
    const excess = (image: MetadataImage, bound: (at: number) => boolean | undefined) => {
      const here = allowed(image.security.acls.values());
      const isAdministration = (at: number) => requests[at]?.resourceType === 'cluster' && requests[at].operation === 'alter';
      return requests.filter((_, at) => here[at] && (!bound(at) || isAdministration(at)));
    };
    let image = after(emptyImage, plan(emptyImage, first).changes);
    for (const change of plan(image, second).changes) {
      image = after(image, [change]);
      expect(excess(image, (at) => was[at] || is[at])).toEqual([]);
    }
    expect(excess(image, (at) => is[at])).toEqual([]);
    expect(plan(image, second).changes).toEqual([]);
  });
  await fc.assert(property, { seed: SEED, numRuns: 500 });
});

test('a DENY that this cluster refuses holds back the rules that it limits', () => {
  const denial = { ...aclOf('deny read topic orders'), host: 'app.example.com' };
  const limited = aclOf('all topic or*');
  const other = aclOf('write topic orders');
  expect(plan(emptyImage, [limited, other, denial])).toMatchObject({
    copied: [other],
    omitted: { refused: [denial], withheld: [limited] },
  });
});

test('in a cluster that is full of ACLs, a DENY comes first, and revocations go on', () => {
  const old = aclOf('read topic old');
  const denial = aclOf('deny read topic orders');
  const allowance = aclOf('read topic *');
  const own = Array.from({ length: MAX_TOTALS.acls - 2 }, (_, at) => [`${at}`, old] as const);
  const acls = new Map<string, StoredAcl>([...own, [aclKey(old), { ...old, link: link.name }]]);
  const { changes, omitted } = plan({ ...emptyImage, security: { ...emptyImage.security, acls } }, [allowance, denial]);
  expect(changes.map(({ type, acl }) => [type, acl])).toEqual([
    ['addCopiedAcl', denial],
    ['removeAcl', old],
  ]);
  expect(omitted.full).toEqual([allowance]);
});

test("acl.filters takes Confluent's JSON, and refuses what would select more than was meant", () => {
  const resourceFilter = { resourceType: 'transactionalId', patternType: 'any' };
  const selects = parseAclFilters(JSON.stringify({ aclFilters: [{ resourceFilter, accessFilter: { permissionType: 'ALLOW' } }] }));
  const texts = ['write transactional-id app', 'deny write transactional-id app', 'write topic app'];
  expect(texts.map(aclOf).map(selects)).toEqual([true, false, false]);
  const wrong = [
    [null],
    [{ resourceFilter: { type: 'topic' } }],
    [{ accessFilter: { operation: 'reed' } }],
    [{ accessFilter: { host: 1 } }],
    {},
  ];
  for (const json of ['*', 'null', ...wrong.map((aclFilters) => JSON.stringify({ aclFilters }))])
    expect(() => parseAclFilters(json), json).toThrow(/acl.filters is not a filter/);
});

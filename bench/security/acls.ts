/**
 * Measures the time of one authorization among many ACLs, in several distributions, and the time to add the ACLs one by one. No broker
 * runs.
 */
import { BrokerAuthorizer } from '../../src/broker/access/authorization/broker-authorizer.ts';
import { applyRecords } from '../../src/metadata/apply.ts';
import { FEATURE_LEVEL } from '../../src/metadata/feature-levels.ts';
import { MetadataStore } from '../../src/metadata/view.ts';
import { nodeEnvironment } from '../../src/platform/environment.ts';
import type { AccessRequest, Acl } from '../../src/security/acl.ts';
import { type Figures, median } from '../figures.ts';

const ROUNDS = 7;
/** The kernel may count a thread's time in steps of 4 ms, so a round must take much longer than that. */
const PASSES = 20;

type Spread = (n: number) => { readonly acl: Partial<Acl>; readonly question: Partial<AccessRequest> };

const topicOf = (n: number) => `company.team-${n % 100}.service-${n}.events`;
const addressOf = (n: number, last: number) => `10.${(n >> 8) & 255}.${n & 255}.${last}`;

const spreads: Readonly<Record<string, Spread>> = {
  'a topic each': (n) => ({ acl: { resourceName: topicOf(n) }, question: { resourceName: topicOf(n) } }),
  'all prefixed': (n) => ({ acl: { resourceName: topicOf(n), patternType: 'prefixed' }, question: { resourceName: `${topicOf(n)}.v2` } }),
  'one topic, a user each': (n) => ({ acl: { principal: `User:service-${n}` }, question: { principal: `User:service-${n}` } }),
  'one topic, a range each': (n) => ({ acl: { host: `${addressOf(n, 0)}/24` }, question: { host: addressOf(n, 7) } }),
};

const asked = { principal: 'User:shop', host: '10.0.0.7', operation: 'write', resourceType: 'topic', resourceName: 'orders' } as const;

export function noteAcls(figures: Figures, count: number): void {
  for (const [name, spread] of Object.entries(spreads)) {
    const all = Array.from({ length: count }, (_, n) => spread(n));
    const metadata = new MetadataStore();
    const security = { hasAuthorizer: true, allowsWithoutAcl: false, superUsers: new Set<string>(), listeners: new Map() };
    const rights = new BrokerAuthorizer({ security, metadata, environment: nodeEnvironment, audit: { access() {} } });
    metadata.publish(applyRecords(metadata.image, 1, [{ type: 'featureLevel', level: FEATURE_LEVEL }]));
    const addMs = timed(() => {
      for (const each of all) {
        const acl = decoded<Acl>({ ...asked, host: '*', patternType: 'literal', permission: 'allow', ...each.acl });
        metadata.publish(applyRecords(metadata.image, metadata.image.index + 1, [{ type: 'addAcl', acl }]));
      }
    });
    // Ask in a different order than the ACLs were added, so that CPU caches help no more than in a broker.
    const questions = all.map((_, n) => decoded({ ...asked, ...spread((n * 7919) % count).question }));
    const decideAll = () => {
      for (let pass = 0; pass < PASSES; pass++)
        for (const question of questions) if (!rights.decide(question).allowed) throw new Error(`refused: ${JSON.stringify(question)}`);
    };
    const decideMs = median(Array.from({ length: ROUNDS }, () => timed(decideAll)));
    figures.note(`${count} ACLs, ${name}: decide, µs`, (1000 * decideMs) / count / PASSES, { atMost: 2 });
    figures.note(`${count} ACLs, ${name}: add one, µs`, (1000 * addMs) / count);
  }
}

/** Returns a copy with flat strings, like those that a broker decodes. Template literals produce ropes, which V8 compares slowly. */
function decoded<T>(value: T): T {
  return JSON.parse(JSON.stringify(value)) as T;
}

/** Returns this thread's CPU time in milliseconds, so that other programs and concurrent garbage collection do not count. */
function timed(work: () => void): number {
  const start = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(start);
  return (user + system) / 1000;
}

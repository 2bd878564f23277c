import { describe, expect, test } from 'vitest';
import type { BrokerId, DirectoryId } from '../../src/base/ids.ts';
import type { DirectoryIdentity } from '../../src/controller/formation.ts';
import {
  checkDisplaced,
  checkKeptAddress,
  checkRegistered,
  forgottenAddresses,
  registrationRecords,
} from '../../src/controller/registrations.ts';
import type { RegisterBroker } from '../../src/controller/types.ts';
import { ALL_ROLES } from '../../src/metadata/image.ts';
import { uuid } from '../metadata/arbitrary.ts';
import { Quorum, refusalOf } from './quorum.ts';

const two = 2 as BrokerId;
/** A registration of broker 2 with its existing directory. */
const process2: RegisterBroker = {
  brokerId: two,
  directoryId: uuid<DirectoryId>(0xd2),
  incarnation: 2,
  rack: 'r',
  listeners: new Map([['external', 'new:1']]),
  peerAddress: 'new:2',
  roles: ALL_ROLES,
};
const at = 'host2:9192';

describe('another process on the directory of a registered broker', () => {
  /** `answer` is the response of the registered process, or undefined if it does not answer. */
  const check = async (answer: Partial<DirectoryIdentity> | undefined, asks: Partial<RegisterBroker> = {}, { image } = new Quorum()) => {
    const asked: string[] = [];
    const identify = async (address: string) => {
      asked.push(address);
      return answer && { brokerId: two, directoryId: process2.directoryId, cluster: undefined, ...answer };
    };
    try {
      const known = await checkRegistered(image, { ...process2, ...asks }, identify);
      return [asked, known?.incarnation];
    } catch (error) {
      return [asked, (error as Error).message];
    }
  };

  test.each<[string, Partial<DirectoryIdentity> | undefined, Partial<RegisterBroker>, boolean]>([
    ['nothing answers at the registered address', undefined, {}, true],
    ['another broker answers there', { brokerId: 3 as BrokerId, incarnation: 1 }, {}, true],
    ['the broker answers there with another directory', { directoryId: uuid(9), incarnation: 1 }, {}, true],
    ['the new process itself answers there', { incarnation: 2 }, {}, true],
    ['the registered process answers', { incarnation: 1 }, {}, false],
  ])('is accepted or refused: %s', async (_when, answer, asks, may) => {
    const refusal = `Broker 2 is already running with a process on a copy of the data directory ${process2.directoryId} at ${at}. Stop it, or give this broker another node.id and an empty log.dirs.`;
    expect(await check(answer, asks)).toEqual([[at], may ? 1 : refusal]);
  });

  test('is refused if the registered process is not among its earlier ones, although that does not answer', async () => {
    expect(await check(undefined, { incarnation: 9_000, earlier: [1, 0] })).toEqual([[at], 1]);
    expect(await check(undefined, { incarnation: 9_000, earlier: [5_000, 0] })).toEqual([
      [],
      expect.stringContaining('since this process'),
    ]);
  });

  test('is accepted after a later process if it names no earlier ones, as in a restored cluster', async () => {
    const quorum = new Quorum();
    quorum.apply([{ type: 'registerBroker', ...process2, incarnation: 9_000, peerAddress: at }]);
    expect(await check(undefined, {}, quorum)).toEqual([[at], 9_000]);
  });

  test('no address is probed for a known process, a new broker, a new directory or a forgotten address', async () => {
    expect(await check({ incarnation: 1 }, { incarnation: 1 })).toEqual([[], 1]);
    expect(await check({ incarnation: 1 }, { brokerId: 9 as BrokerId })).toEqual([[], undefined]);
    expect(await check({ incarnation: 1 }, { directoryId: uuid(9) })).toEqual([[], 1]);
    const moved = new Quorum();
    moved.apply(forgottenAddresses(moved.image, { brokerId: two, peerAddress: 'moved:1' }));
    expect(await check({ incarnation: 1 }, {}, moved)).toEqual([[], 0]);
  });
});

describe('a registration', () => {
  const quorum = new Quorum();
  const known = quorum.image.brokers.get(two);
  const live = (...brokers: number[]) => ({ probed: known, isLive: (brokerId: BrokerId) => brokers.includes(brokerId) });

  test('records the process, and records its roles only if it does not have all of them', () => {
    const { roles: _, ...record } = process2;
    expect(registrationRecords(quorum.image, process2, live(2))).toEqual([{ type: 'registerBroker', ...record }]);
    const roles = { broker: false, controller: true };
    expect(registrationRecords(quorum.image, { ...process2, roles }, live())).toEqual([
      { type: 'registerBroker', ...record },
      { type: 'processRoles', brokerId: two, roles },
    ]);
  });

  test('with another disk is refused while the old process is live', () => {
    const wiped = { ...process2, directoryId: uuid<DirectoryId>(9) };
    expect(refusalOf(() => registrationRecords(quorum.image, wiped, live(2)))).toBe(
      `DUPLICATE_BROKER_REGISTRATION: Broker 2 is already running with the data directory ${process2.directoryId} at ${at}. Stop it, or give this broker another node.id and an empty log.dirs.`,
    );
    expect(refusalOf(() => registrationRecords(quorum.image, wiped, live(1, 3)))).toBe('none');
    const fenced = new Quorum();
    fenced.apply([{ type: 'fenceBroker', brokerId: two }]);
    expect(refusalOf(() => registrationRecords(fenced.image, wiped, live(2)))).toBe('none');
  });

  test('must be retried if another process registered after the check', () => {
    expect(refusalOf(() => registrationRecords(quorum.image, process2, { ...live(), probed: undefined }))).toBe(
      'BROKER_NOT_AVAILABLE: Another process has just registered as broker 2. Try again.',
    );
    // This is a retry after a lost response.
    expect(refusalOf(() => registrationRecords(quorum.image, { ...process2, incarnation: 1 }, { ...live(), probed: undefined }))).toBe(
      'none',
    );
  });

  test('with the address of another live broker is refused', () => {
    const beside = { ...process2, peerAddress: 'host3:9192' };
    expect(refusalOf(() => registrationRecords(quorum.image, beside, live(3)))).toBe(
      'INVALID_CONFIG: Broker 2 advertises host3:9192, which is the address of broker 3. Set advertised.listeners to an address at which the other brokers reach only this broker.',
    );
    expect(refusalOf(() => registrationRecords(quorum.image, beside, live(1, 2)))).toBe('none');
    const fenced = new Quorum();
    fenced.apply([{ type: 'fenceBroker', brokerId: 3 as BrokerId }]);
    expect(refusalOf(() => registrationRecords(fenced.image, beside, live(3)))).toBe('none');
  });

  test('displaces the broker at its address only if the new process answers there, and only at its first registration', async () => {
    const beside = { ...process2, peerAddress: 'host3:9192' };
    const displacedBy = (asks: RegisterBroker, answer: Partial<DirectoryIdentity> | undefined) =>
      checkDisplaced(quorum.image, asks, async () => answer && { ...asks, cluster: undefined, ...answer });
    expect(await displacedBy(beside, undefined)).toBeUndefined();
    expect(await displacedBy(beside, { directoryId: uuid(0xd3) })).toBeUndefined();
    expect(await displacedBy(beside, { incarnation: 7 })).toBeUndefined();
    expect(await displacedBy({ ...beside, incarnation: 1 }, {})).toBeUndefined();
    const displaced = await displacedBy(beside, {});
    const records = registrationRecords(quorum.image, beside, { ...live(3), displaced });
    expect(records).toMatchObject([
      { type: 'fenceBroker', brokerId: 3 },
      { type: 'registerBroker', brokerId: 2 },
    ]);
    // Another process of broker 3 has registered there since the probe.
    const earlier = { ...displaced!, incarnation: 0 };
    expect(refusalOf(() => registrationRecords(quorum.image, beside, { ...live(3), displaced: earlier }))).toMatch(/^INVALID_CONFIG/);

    const after = new Quorum();
    after.apply(records);
    const heartbeat = (id: number, ...alive: number[]) =>
      refusalOf(() => checkKeptAddress(after.image, after.image.brokers.get(id as BrokerId)!, live(...alive).isLive));
    expect(heartbeat(3, 2)).toMatch(/^BROKER_ID_NOT_REGISTERED: Broker 2 has taken the address of broker 3/);
    expect([heartbeat(3), heartbeat(2, 2, 3)]).toEqual(['none', 'none']);
  });

  test('of a removed directory is refused permanently', () => {
    const removed = { ...quorum.image, removedDirectories: new Set([process2.directoryId]) };
    expect(refusalOf(() => registrationRecords(removed, process2, live()))).toBe(
      `DATA_DIRECTORY: The data directory (${process2.directoryId}) belongs to a broker that was removed from the cluster. To let broker 2 join as a new broker, empty the directory and start it again.`,
    );
  });
});

describe('a controller', () => {
  test('that has its recorded address, or is not recorded yet, forgets no addresses', () => {
    const { image } = new Quorum();
    expect(forgottenAddresses(image, { brokerId: two, peerAddress: at })).toEqual([]);
    expect(forgottenAddresses(image, { brokerId: 9 as BrokerId, peerAddress: at })).toEqual([]);
  });

  test('that has moved forgets the addresses of all brokers, and keeps their other data', () => {
    const quorum = new Quorum();
    const roles = { broker: false, controller: true };
    quorum.apply([{ type: 'processRoles', brokerId: 3 as BrokerId, roles }]);
    const before = quorum.image.brokers;
    quorum.apply(forgottenAddresses(quorum.image, { brokerId: two, peerAddress: 'moved:1' }));
    for (const [brokerId, broker] of quorum.image.brokers)
      expect(broker).toEqual({ ...before.get(brokerId), incarnation: 0, listeners: new Map(), peerAddress: '', fenced: true });
    // Only brokers that have registered again since then have an address to forget.
    quorum.apply(registrationRecords(quorum.image, process2, { probed: quorum.image.brokers.get(two), isLive: () => false }));
    expect(
      forgottenAddresses(quorum.image, { brokerId: two, peerAddress: 'again:1' }).map((each) => 'brokerId' in each && each.brokerId),
    ).toEqual([2, 2]);
  });
});

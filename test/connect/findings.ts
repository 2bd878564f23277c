/** What a broker that has just started would say about a connector. */
import type { TestCluster } from 'flotilla/testing';
import { expect } from 'vitest';
import type { Access } from '../../src/admin/compacted-log.ts';
import { ConnectorCollector } from '../../src/admin/flows/connectors.ts';
import { silentLogger } from '../../src/base/environment.ts';
import type { Component } from '../../src/contracts/flows.ts';
import { nodeEnvironment } from '../../src/platform/environment.ts';

const accesses = new WeakMap<TestCluster, Access>();

export async function connectorsOf(cluster: TestCluster): Promise<Component[]> {
  const access = accesses.get(cluster) ?? { client: await cluster.client(), environment: nodeEnvironment, log: silentLogger };
  accesses.set(cluster, access);
  return cluster.clock.waitedFor(new ConnectorCollector(access).collect(new AbortController().signal));
}

/** Waits until these are the losses of the cluster's connectors. */
export async function untilLosses(cluster: TestCluster, ...summaries: readonly (string | RegExp)[]): Promise<void> {
  await cluster.until(async () => {
    const losses = (await connectorsOf(cluster)).flatMap(({ findings }) => findings).filter(({ series }) => series !== undefined);
    expect(losses.map(({ summary }) => summary)).toEqual(
      summaries.map((each) => (each instanceof RegExp ? expect.stringMatching(each) : each)),
    );
  });
}

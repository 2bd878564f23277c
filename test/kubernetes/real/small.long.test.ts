/** Tests the setup that most users try first: one node with two cores, as kind and minikube create. */
import { expect, test } from 'vitest';
import { IMAGE } from './image.ts';
import { Release } from './release.ts';

/** The part of two cores that is left by Kubernetes' own pods, which request 950m on kind. */
const FREE_MILLICORES = 1050;

interface Node {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly taints?: readonly unknown[] };
  readonly status: { readonly allocatable: { readonly cpu: string } };
}

function millicores(text: string): number {
  return text.endsWith('m') ? Number.parseInt(text, 10) : 1000 * Number(text);
}

test('small brokers fit on one node with two cores, next to the Kubernetes system pods', async () => {
  await using release = await Release.open('small');
  const { items } = JSON.parse(await release.kubectl('get', 'nodes', '--output', 'json')) as { items: readonly Node[] };
  const usable = items.find(({ spec }) => spec.taints === undefined);
  if (usable === undefined) throw new Error('every node has a taint');
  const node = usable.metadata.name;
  await release.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'others' },
    spec: {
      nodeName: node,
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [
        {
          name: 'others',
          image: IMAGE,
          imagePullPolicy: 'IfNotPresent',
          command: ['sleep', 'infinity'],
          resources: { requests: { cpu: `${millicores(usable.status.allocatable.cpu) - FREE_MILLICORES}m` } },
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
        },
      ],
    },
  });
  await release.install('size=small', `pod.nodeSelector.kubernetes\\.io/hostname=${node}`);
  await release.settled();
  expect((await release.pods()).map(({ spec }) => spec.nodeName)).toEqual([node, node, node]);
});

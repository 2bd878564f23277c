import { SimStores } from '../../../src/testing/world/object-store.ts';
import { VirtualEnvironment } from '../../../src/testing/world/virtual-environment.ts';
import { SEED } from '../../seeds.ts';
import { SMALL_PAGE, testStoreContract } from './contract.ts';

const environment = VirtualEnvironment.standalone();

testStoreContract(
  (body) => {
    const store = new SimStores(SEED).at('s3://simulated');
    store.pageSize = SMALL_PAGE;
    return environment.time.settle(body(store.open(environment)), 60_000);
  },
  { nowMs: () => environment.time.wallMs() },
);

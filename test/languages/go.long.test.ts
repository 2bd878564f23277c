import { TemporaryDirectory } from '../processes.ts';
import { testTour } from './tour.ts';

const directory = new TemporaryDirectory();
process.on('exit', () => directory[Symbol.dispose]());

testTour('go', async (run) => {
  const program = directory.join('tour');
  await run('go', 'generate');
  await run('go', 'vet');
  await run('go', 'build', '-o', program);
  return [program];
});

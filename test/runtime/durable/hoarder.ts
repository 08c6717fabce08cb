/** A scripted actor that stashes its jobs from each start on, if it is the second member of its pool. */
import scripted from '../fixtures/scripted.ts';

const init = (_: object, { path }: { path: string }) => ({ path, stashes: path.endsWith('-2') });

export default { ...scripted, core: { ...scripted.core, init } };

/** Answers as the error says: `stop`, `escalate`, or what no decider may do. */
import type { Decider } from '#runtime/library.ts';

const decider: Decider = ({ path, error, count }) => {
  if (error === 'loop') for (;;);
  if (error === 'nonsense') return 'again' as never;
  if (error === 'promise') return Promise.resolve('stop') as never;
  if (error === 'rejection') return Promise.reject(new Error('no database')) as never;
  if (error === 'object') throw { status: 503 };
  if (error === 'throw') throw new Error(`no idea what to do with ${path}`);
  if (error === 'thrice') return count < 3 ? 'restart' : 'stop';
  return error === 'stop' || error === 'escalate' ? error : 'restart';
};
export default decider;

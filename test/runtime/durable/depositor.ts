/** Delivers jobs to a durable mailbox whose actor reads nothing, and kills itself as soon as they are acknowledged. */
import { startSystem } from '#runtime/library.ts';
import { clerk, clerkLine } from './clerk.ts';

const [dataDir = '', file = '', ...texts] = process.argv.slice(2);
const broker = process.env.DEPOSITOR_BROKER;
const durable = broker === undefined ? true : { topic: 'deposits' };
const kafka = broker === undefined ? {} : { kafka: { brokers: [broker] } };
const children = [{ ...clerkLine('clerk', file), durable }];
const system = await startSystem({ dataDir, spares: 0, children, ...kafka });
await system.inside.suspend('clerk');
const outcomes = texts.map((text) => system.deliver(clerk, { kind: 'job', text }, 600_000));
if ((await Promise.all(outcomes)).every(({ ok }) => ok)) process.kill(process.pid, 'SIGKILL');
await system.stop();

import { QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { App } from './app.tsx';
import { askFirst } from './node/first.ts';
import { client } from './node/queries.ts';

// Otherwise zod tests whether it may compile parsers, which violates the page's content security policy. It is loaded later, by
// whichever view needs it first, and reads its settings from here.
Object.assign(globalThis, { __zod_globalConfig: { jitless: true } });

const draw = (): void =>
  createRoot(document.getElementById('page')!).render(
    <QueryClientProvider client={client}>
      <App />
    </QueryClientProvider>,
  );

void askFirst().then(draw);

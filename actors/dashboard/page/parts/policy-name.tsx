/** What a policy does, and to which packets. */
import { type Scope, scopeText } from '#proto/policy-scope.ts';
import { action } from '../words/terms.ts';

type Named = Scope & { readonly action: string; readonly targets: readonly string[] };

export const PolicyName = ({ policy }: { policy: Named }) => {
  // Nearly every derived policy is for ingress, so that word would only crowd the page.
  const direction = policy.direction === 'egress' ? 'egress' : null;
  const scope = scopeText({ ...policy, direction });
  return (
    <>
      {action(policy.action)} <code>{policy.targets.join(', ')}</code>
      {scope !== '' && ` ${scope}`}
    </>
  );
};

/** The form that blocks an address by hand, or allows one whatever is detected. */
import { Order } from './order.tsx';

const HOUR_S = 3600;
const TIMES = [
  [HOUR_S, 'an hour'],
  [24 * HOUR_S, 'a day'],
  [7 * 24 * HOUR_S, 'a week'],
] as const;

const fields = (
  <>
    <label>
      Addresses or networks
      <input name="targets" required maxLength={1000} autoComplete="off" spellCheck={false} />
    </label>
    <label>
      For
      <select name="forS">
        {TIMES.map(([seconds, name]) => (
          <option key={seconds} value={seconds}>
            {name}
          </option>
        ))}
      </select>
    </label>
  </>
);

const bodyOf = (form: FormData): object => ({
  targets: String(form.get('targets'))
    .split(/[\s,]+/)
    .filter(Boolean),
  forS: Number(form.get('forS')),
});

export const ByHand = () => (
  <div className="row">
    <Order
      needs="operator"
      path="/orders/block"
      label="Block an address"
      says="When the committee agrees, every agent drops what comes from it."
      fields={fields}
      bodyOf={bodyOf}
    />
    <Order
      needs="operator"
      path="/orders/allow"
      label="Let an address through"
      says="It is not blocked, whatever is detected."
      fields={fields}
      bodyOf={bodyOf}
    />
  </div>
);

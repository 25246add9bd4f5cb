// A shop: most requests view an item, and some read a cart and its items, and then write both.
import type { Workload } from "ringbench/workload";

export const workload: Workload<{ items: number }> = {
  parameters: { items: 10 },
  async load(store, record, { value }) {
    await store.put(`cart:${record}`, value(100));
    await store.put(`item:${record}`, value());
  },
  steps: {
    browse: {
      weight: 9,
      run: (store, { keys }) => store.get(`item:${keys.zipfian()}`),
    },
    checkout: {
      weight: 1,
      async run(store, { keys, parameters, value }) {
        const cart = `cart:${keys.uniform()}`;
        await store.get(cart);
        const items = Array.from({ length: parameters.items }, () => `item:${keys.zipfian()}`);
        await store.getMany(items);
        await store.batch([
          { type: "put", key: cart, value: value(100) },
          { type: "put", key: items[0]!, value: value() },
        ]);
      },
    },
  },
};

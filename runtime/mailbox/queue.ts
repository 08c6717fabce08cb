/**
 * A queue built from a linked list of small pages. A page stays in V8's young generation as long as its items do, and a store into a
 * young array costs a tenth of a store into an old one. The memory used by a burst is also released.
 */
const PAGE = 64;

type Page<T> = { readonly items: (T | undefined)[]; next: Page<T> | undefined };

const pageBefore = <T>(next: Page<T> | undefined): Page<T> => ({ items: new Array(PAGE), next });

export class Queue<T> {
  length = 0;
  /** The page that holds the oldest item, and the item's index in it. */
  private first = pageBefore<T>(undefined);
  private head = 0;
  /** The page and the index at which the next item is stored. */
  private last = this.first;
  private tail = 0;

  push(item: T): void {
    this.last.items[this.tail] = item;
    this.length++;
    if (++this.tail === PAGE) this.addPage();
  }

  /** Adds an item at the front. */
  unshift(item: T): void {
    if (this.head === 0) {
      this.first = pageBefore(this.first);
      this.head = PAGE;
    }
    this.first.items[--this.head] = item;
    this.length++;
  }

  /** Takes the oldest item. The queue must not be empty. */
  shift(): T {
    const { items } = this.first;
    const item = items[this.head] as T;
    items[this.head] = undefined;
    this.length--;
    if (++this.head === PAGE) this.dropPage();
    return item;
  }

  peek(): T | undefined {
    return this.first.items[this.head];
  }

  *[Symbol.iterator](): Iterator<T> {
    let [page, at] = [this.first, this.head];
    for (let left = this.length; left > 0; left--) {
      yield page.items[at] as T;
      if (++at === PAGE) [page, at] = [page.next!, 0];
    }
  }

  private addPage(): void {
    this.last.next = pageBefore(undefined);
    this.last = this.last.next;
    this.tail = 0;
  }

  private dropPage(): void {
    const dropped = this.first;
    this.first = dropped.next!;
    this.head = 0;
    // A page promoted to the old generation would otherwise keep all later pages alive until the next full garbage collection.
    dropped.next = undefined;
  }
}

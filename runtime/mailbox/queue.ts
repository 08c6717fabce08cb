/**
 * A queue in a chain of small pages. A page is young for as long as its items are, and storing into a young array costs V8 a
 * tenth of storing into an old one. The memory of a burst is given back, too.
 */
const PAGE = 64;

type Page<T> = { readonly items: (T | undefined)[]; next: Page<T> | undefined };

const pageBefore = <T>(next: Page<T> | undefined): Page<T> => ({ items: new Array(PAGE), next });

export class Queue<T> {
  length = 0;
  /** The page with the oldest item, and where in it that is. */
  private first = pageBefore<T>(undefined);
  private head = 0;
  /** The page for the next item, and where in it that goes. */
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

  private addPage(): void {
    this.last.next = pageBefore(undefined);
    this.last = this.last.next;
    this.tail = 0;
  }

  private dropPage(): void {
    const dropped = this.first;
    this.first = dropped.next!;
    this.head = 0;
    // A page that has grown old would otherwise keep all later ones alive until the next full collection.
    dropped.next = undefined;
  }
}
